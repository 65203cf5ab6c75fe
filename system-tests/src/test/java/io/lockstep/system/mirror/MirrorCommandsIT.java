package io.lockstep.system.mirror;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.wire.message.JoinToken;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** Types the commands of mirrors on two clusters, also wrongly, twice, and at the wrong site. */
@Tag("soak")
@Needs({ROOT, FUSE})
class MirrorCommandsIT extends TwoClusters {
  @Test
  void writersAndWrongCommandsAreRefused() throws Exception {
    follow("");
    awaitEqual();

    refuses(b, "touch ~/files/latest/new", "Read-only");
    assertThat(at(b, "lockstep umount ~/files && lockstep mount $v ~/files -o rw").err())
        .contains("promote");
    refuses(b, "touch ~/files/new", "Read-only");
    refuses(b, "lockstep snapshot create $v mine", "promote");
    refuses(b, "lockstep mirror promote $v", "still takes writes", "demote");
    refuses(b, "lockstep mirror demote $v", volume);
    refuses(a, "lockstep mirror demote $v", "mounted");
    refuses(a, "lockstep mirror pause $v", "no mirror");
    refuses(b, "lockstep mirror promote nothing --force", "no volume");
    at(b, "lockstep mirror pause $v && lockstep mirror pause $v");
    refuses(b, "lockstep mirror sync $v", "paused");
    a.types("echo later >~/files/note");
    at(b, "lockstep umount ~/files; lockstep mirror follow $v && lockstep mirror follow $v");
    awaitEqual();

    at(a, "lockstep umount ~/files && lockstep mirror demote $v && lockstep mirror demote $v");
    refuses(a, "lockstep mirror promote $v", "demoted source");
    at(b, "lockstep umount ~/files && lockstep mirror promote $v && lockstep mirror promote $v");
    refuses(b, "lockstep mirror follow $v", "needs a token");
    at(b, "lockstep mount $v ~/files && echo more >>~/files/note");
  }

  @Test
  void backupOfMirrorHasItsNewestCopy() throws Exception {
    follow("");

    at(
        b,
        """
        set -e; cd; (umask 077; echo secret >password)
        printf '%s\\n' "volume: $v" "to: $HOME/backups" "password-file: $HOME/password" "every: 1d" >job.yaml
        lockstep backup run job.yaml
        lockstep backup restore $v --from ~/backups --password-file password --path link --into ~/one
        cmp /usr/share/common-licenses/BSD ~/one/link
        """);
  }

  @Test
  void historyOutlivesAnEmptiedSource() throws Exception {
    follow("");
    String whole = tree(a, "");
    String then = b.types("date -u +%FT%TZ; sleep 1").out().strip();

    a.types("rm -r ~/files/*");
    awaitEqual();
    for (JsonNode snapshot :
        at(a, "lockstep snapshot list $v --output json").json().findValues("name")) {
      refuses(a, "lockstep snapshot delete $v " + snapshot.asString(), "--force");
      at(a, "lockstep snapshot delete $v --force " + snapshot.asString());
    }
    refuses(b, "lockstep mirror sync $v", "is paused", "--force", "mirror follow");
    refuses(b, "lockstep mirror status $v", "metadata restore", "mirror promote", "mirror follow");
    b.types("lockstep umount ~/files");
    refuses(b, "lockstep mirror promote $v --force --at 2001-01-01", "no copy is as old");
    at(b, "lockstep mirror promote $v --force --at " + then + " && lockstep mount $v ~/files");

    assertThat(tree(b, "")).isEqualTo(whole);
  }

  @Test
  void badTokensChangeNothing() throws Exception {
    String follow = "lockstep mirror follow $v --replicas 1 ";
    String good = token(a, "b");
    JoinToken wrong =
        TokenText.parse(good).toBuilder().setSecret(ByteString.copyFrom(new byte[16])).build();
    String revoked = token(a, "gone");
    at(a, "lockstep client revoke gone-$v");
    String plain =
        at(a, "lockstep client add plain-$v --volume $v --output json")
            .json()
            .path("token")
            .asString();

    refuses(b, follow + good.substring(0, 40), "copy the whole line");
    refuses(b, follow + TokenText.of(wrong), "nothing was changed", "does not know");
    refuses(b, follow + revoked, "nothing was changed");
    refuses(b, follow + plain, "not for a mirror", "0.6");
    refuses(b, "lockstep join --dir ~/joined " + good, "mirror follow");
    refuses(a, follow + good, "second site");
    refuses(b, "lockstep volume info $v", "no volume");

    at(
        b,
        "lockstep volume create $v --replicas 1 && lockstep mount $v ~/files && echo mine >~/files/note");
    b.types("lockstep umount ~/files");
    refuses(b, follow + good, "has files", "--replace");
    at(b, follow + good + " --replace");
    awaitEqual();
    refuses(b, follow + good, "has been used");
    awaitEqual();

    at(a, "lockstep client revoke b-$v");
    Await.untilAsserted(() -> refuses(b, "lockstep mirror sync $v", "revoked"));
    at(b, follow + token(a, "new"));
    a.types("echo again >~/files/note");
    awaitEqual();
    at(a, "lockstep client revoke new-$v");
  }

  @Test
  void expiredTokenChangesNothing() throws Exception {
    String follow = "lockstep mirror follow $v " + token(a, "b");

    a.types(daysLater(2) + "lockstep cluster restart");
    try {
      refuses(b, follow, "nothing was changed", "has expired", "client add NAME --mirror");
      refuses(b, "lockstep volume info $v", "no volume");
    } finally {
      a.types("lockstep cluster restart");
    }
  }

  @Test
  void firstCopyShowsItsProgressAndCanBePromotedAsItIs() throws Exception {
    a.types("head -c 40M /dev/urandom >~/files/zz-large");
    String follow = "lockstep mirror follow $v " + token(a, "b") + " --replicas 1 --rate 1MiB/s";

    // The keyboard's Ctrl-C comes once some bytes are shown as done.
    Said shown =
        b.tries(
            "export v=%s; cd; rm -f shown; { until grep -qs 'MiB of' shown; do sleep 1; done; printf '\\003'; } | timeout 100 script -qfec '%s' shown"
                .formatted(volume, follow));

    assertThat(shown.out()).containsPattern("first copy: \\d+ of \\d+ files, .* MiB of 40");
    refuses(b, "lockstep mirror promote $v --force", "no whole copy", "--as-is");
    at(b, "lockstep mirror promote $v --force --as-is && lockstep mount $v ~/files");
    b.types("diff -r /usr/share/common-licenses ~/files/common-licenses && touch ~/files/new");
  }

  @Test
  void aclsThatTheSourceGetsLaterAreCopied() throws Exception {
    at(a, "lockstep umount ~/files && lockstep volume delete $v --force --now");
    at(a, "lockstep volume create $v --replicas 1 && lockstep volume set $v --acl off");
    follow("");

    at(a, "lockstep volume set $v --acl on && lockstep mount $v ~/files");
    a.types("touch ~/files/note && setfacl -m u:1234:r ~/files/note");

    awaitEqual();
    assertThat(b.types("getfacl -n ~/files/latest/note").out()).contains("user:1234:r--");
  }

  @Test
  void demotedSourceCanBeReadAndOpenedAgain() throws Exception {
    follow("");
    String whole = tree(a, "");

    at(a, "lockstep umount ~/files && lockstep mirror demote $v");

    refuses(a, "lockstep mount $v ~/files", "is demoted", "promote");
    at(a, "lockstep mount $v ~/files -o ro");
    assertThat(tree(a, "")).isEqualTo(whole);
    refuses(a, "touch ~/files/new", "Read-only");
    at(a, "lockstep umount ~/files && lockstep mirror promote $v --force");
    at(a, "lockstep mount $v ~/files && touch ~/files/new");
    awaitEqual();
  }
}
