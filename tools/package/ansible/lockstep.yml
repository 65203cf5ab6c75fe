# Sets up servers, a volume and clients, and upgrades them in turn. See docs/ansible.md.
# Each step looks at the machines, so a run that was interrupted can be repeated.

- name: Install the package
  hosts: lockstep_servers:lockstep_clients
  become: true
  any_errors_fatal: true
  tags: [install]
  vars_files: [defaults.yml]
  tasks:
    - name: Check the package, and that no server is left out
      assert:
        quiet: true
        that:
          - lockstep_package | basename is match('lockstep-.*-linux-.*[.]tar[.]gz$')
          - groups.lockstep_servers is subset(ansible_play_hosts)
        fail_msg: expected lockstep-VERSION-linux-MACHINE.tar.gz as lockstep_package, and all servers in the run
    - name: Look for a .deb, whose units would run another version
      stat: {path: /usr/lib/lockstep/current}
      register: deb
      failed_when: at_boot and deb.stat.exists
    - name: Check that no older version runs below feature level 6
      shell: bash -s -- {{ prefix | quote }}/lockstep-*
      args: {stdin: "{{ lookup('file', playbook_dir ~ '/../check-level') }}"}
      check_mode: false
      changed_when: false
    - name: Unpack it beside older versions
      unarchive: {src: "{{ lockstep_package }}", dest: "{{ prefix }}", creates: "{{ tree }}/unpacked"}
    - name: Note that it is whole
      shell: cd {{ tree | quote }} && sync -f . && touch unpacked
      args: {creates: "{{ tree }}/unpacked"}
    - name: Find the versions that a preview can run
      find: {paths: "{{ prefix }}", patterns: "lockstep-*", file_type: directory}
      register: trees
      when: ansible_check_mode
    - name: See which version the units run
      stat: {path: /usr/local/bin/lockstep}
      register: link
    - name: Install the units, the mount helpers and the command
      command: {argv: ["{{ tree }}/tools/package/install-units"]}
      when: at_boot and link.stat.lnk_source | default('') != lockstep
    - name: See whether the machine has joined
      stat: {path: "{{ secret }}", get_checksum: false}
      register: certificate

- name: Set up the servers, one after another
  hosts: lockstep_servers
  become: true
  any_errors_fatal: true
  gather_facts: false
  serial: 1
  vars_files: [defaults.yml]
  tasks:
    - name: Make a token
      command: {argv: ["{{ first_lockstep }}", cluster, token, --hours, 15min]}
      delegate_to: "{{ first }}"
      when: not certificate.stat.exists and inventory_hostname != first
      register: token
      no_log: true
      failed_when: false
    - name: Begin or join the cluster
      command:
        argv: "{{ [lockstep] + (['cluster', 'init'] if inventory_hostname == first else ['join', '--token-file', '-'])
          + ['--if-missing', '--machine', inventory_hostname, '--listen', address] + options }}"
        stdin: "{{ token.stdout | default('') }} "
      register: joined
      changed_when: joined.stdout | default('') == 'changed'
      no_log: true
      failed_when: false
    - name: Show what has failed, without the token
      fail:
        msg: "{{ token.stderr if token.rc | default(0) != 0 else joined.stderr | default(joined.msg, true) }}"
      when: not ansible_check_mode and joined.rc | default(1) != 0
    - name: See whether systemd runs the daemons
      shell: systemctl is-enabled lockstep-master && { systemctl is-active lockstep-master || systemctl is-active lockstep-storage; }
      when: at_boot
      register: units
      check_mode: false
      changed_when: false
      failed_when: false
    - name: Start at boot
      command: {argv: ["{{ lockstep }}", cluster, enable]}
      when: at_boot and (units.rc != 0 or joined is changed)

- name: Restart old daemons, one server after another
  hosts: lockstep_servers
  become: true
  any_errors_fatal: true
  gather_facts: false
  serial: 1
  vars_files: [defaults.yml]
  tasks:
    - &preview_needs_a_cluster
      name: End a preview here if a server has yet to join
      meta: end_play
      when: ansible_check_mode and groups.lockstep_servers | map('extract', hostvars) | rejectattr('certificate.stat.exists') | list | length > 0
    - &status
      name: See which versions run
      command: {argv: ["{{ installed_lockstep }}", cluster, status, --output, json]}
      register: status
      check_mode: false
      changed_when: false
      # It also fails while replicas heal.
      failed_when: not status.stdout
    - when: >-
        ((status.stdout | from_json).masters | selectattr('master', '==', inventory_hostname) | list
        + (status.stdout | from_json).daemons | selectattr('machine', '==', inventory_hostname) | list)
        | rejectattr('version', '==', version) | list | length > 0
      block:
        - name: Preview the restart
          debug: {msg: "the daemons would restart with {{ version }}"}
          when: ansible_check_mode
          changed_when: true
        - &healthy
          name: Wait until all masters answer and all replicas are clean
          shell: "{{ lockstep | quote }} master list && {{ lockstep | quote }} heal status"
          when: not ansible_check_mode
          register: health
          until: health.rc == 0
          retries: 360
          delay: 5
          changed_when: false
        - name: Restart the daemons
          command:
            argv: "{{ ['systemctl', 'restart', 'lockstep-master', 'lockstep-storage*', 'lockstep-mirror*'] if at_boot else [lockstep, 'cluster', 'restart'] }}"
        # The masters refuse their old version once the upgrade is finished.
        - name: Restart the warnings and the console, if they run
          command: systemctl try-restart lockstep-events lockstep-console
          when: at_boot
        - *healthy

- name: Create the volume
  hosts: lockstep_servers[0]
  become: true
  any_errors_fatal: true
  gather_facts: false
  vars_files: [defaults.yml]
  tasks:
    - *preview_needs_a_cluster
    - name: Create it
      command:
        argv: "{{ [lockstep, 'volume', 'create', '--if-missing', lockstep_volume] + lockstep_volume_options | default([]) }}"
      register: volume
      changed_when: volume.stdout == 'changed'
    - *status

- name: Set up the clients, and upgrade their mounts
  hosts: lockstep_clients
  become: true
  any_errors_fatal: true
  gather_facts: false
  vars_files: [defaults.yml]
  vars:
    mounts: "{{ (hostvars[groups.lockstep_servers[0]].status.stdout | from_json).mounts }}"
    masters: "{{ (hostvars[groups.lockstep_servers[0]].status.stdout | from_json).masters | map(attribute='address') | sort }}"
  tasks:
    - *preview_needs_a_cluster
    # A client that has lost its certificate needs a token, although the cluster knows it.
    - name: Invite the client
      command:
        argv: "{{ [first_lockstep, 'client', 'add', inventory_hostname, '--volume', lockstep_volume, '--output', 'json']
          + (['--if-missing'] if certificate.stat.exists else []) }}"
      delegate_to: "{{ first }}"
      when: not ansible_check_mode
      register: invited
      changed_when: (invited.stdout | default('{}', true) | from_json).changed | default(false)
      no_log: true
      failed_when: false
    - name: Join the cluster
      command:
        argv: ["{{ lockstep }}", join, --if-missing, --token-file, "-"]
        stdin: "{{ (invited.stdout | from_json).token }} "
      when: not ansible_check_mode and invited.rc == 0
      register: joined
      changed_when: joined.stdout | default('') == 'changed'
      no_log: true
      failed_when: false
    - name: Show what has failed, without the token
      fail:
        msg: "{{ invited.stderr if invited.rc != 0 else joined.stderr | default(joined.msg, true) }}"
      when: not ansible_check_mode and joined.rc | default(1) != 0
    - name: Make the mount point
      command: {argv: [mkdir, -p, "{{ mount_point }}"], creates: "{{ mount_point }}"}
    - name: Mount the volume
      command: {argv: ["{{ lockstep }}", mount, --if-missing, "{{ lockstep_volume }}", "{{ mount_point }}", -o, handover]}
      register: mounted
      changed_when: mounted.stdout == 'changed'
    - name: Mount it at boot
      lineinfile:
        path: /etc/fstab
        search_string: " {{ mount_point | replace(' ', '\\040') }} lockstep "
        line: "{{ masters | join(',') }}:/{{ lockstep_volume }} {{ mount_point | replace(' ', '\\040') }} lockstep _netdev,nofail,bg,handover,secret-file={{ secret }} 0 0"
      when: at_boot
    - name: Upgrade an old mount while programs use it
      command: {argv: ["{{ lockstep }}", mount, upgrade, "{{ mount_point }}"]}
      throttle: 1
      when: >-
        mounts | selectattr('host', '==', ansible_facts.nodename) | selectattr('mountPoint', '==', mount_point)
        | rejectattr('version', '==', version) | list | length > 0

- name: Finish the upgrade
  hosts: lockstep_servers[0]
  become: true
  gather_facts: false
  vars_files: [defaults.yml]
  tasks:
    - name: Turn on the new features, which cannot be undone
      command: {argv: ["{{ lockstep }}", cluster, upgrade, --output, json]}
      when: not ansible_check_mode and lockstep_finish_upgrade | default(false) | bool
      register: upgraded
      changed_when: upgraded.rc == 0 and (upgraded.stdout | from_json).level != (upgraded.stdout | from_json).formerLevel
