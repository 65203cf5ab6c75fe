# What the plays of lockstep.yml share. Set the variables lockstep_* in your inventory, not here.
address: "{{ lockstep_address | default(ansible_host) }}"
options: "{{ lockstep_options | default([]) }}"
mount_point: "{{ lockstep_mount | default('/mnt/' ~ lockstep_volume) }}"
at_boot: "{{ lockstep_at_boot | default(ansible_facts.service_mgr == 'systemd') | bool }}"
prefix: "{{ lockstep_prefix | default('/opt') }}"

version: "{{ lockstep_package | basename | regex_replace('^lockstep-(.*)-linux-.*$', '\\1') }}"
tree: "{{ prefix }}/lockstep-{{ version }}"
lockstep: "{{ tree }}/lockstep"
# With --check, the package is not unpacked, so the version that was unpacked last asks the cluster.
installed_lockstep: "{{ (trees.files | sort(attribute='mtime') | last).path ~ '/lockstep' if ansible_check_mode else lockstep }}"
secret: "{{ ansible_facts.env.HOME }}/.lockstep/machine/secret"
# A server that has joined is preferred, so that a reinstalled one begins no second cluster.
first: "{{ (groups.lockstep_servers | map('extract', hostvars) | selectattr('certificate.stat.exists')
  | map(attribute='inventory_hostname') | list + groups.lockstep_servers) | first }}"
first_lockstep: "{{ hostvars[first].lockstep_prefix | default('/opt') }}/lockstep-{{ version }}/lockstep"
