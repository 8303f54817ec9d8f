using System.Text;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

[Trait("Set", "Full")]
public sealed class KcatTests(SharedNode started) : IClassFixture<SharedNode>
{
    private readonly NodeProcess _node = started.Node;

    public static TheoryData<string, int> Files => TestProfile.IsNightly
        ? new()
        {
            { "none", 1_000_000 },
            { "gzip", 200_000 },
            { "snappy", 200_000 },
            { "lz4", 200_000 },
            { "zstd", 200_000 },
        }
        : new() { { "none", 200_000 }, { "zstd", 200_000 } };

    [SkippableTheory]
    [MemberData(nameof(Files))]
    public void Lines_are_read_back_unchanged_before_and_after_a_kill(string codec, int lines)
    {
        var text = new StringBuilder();
        for (var line = 0; line < lines; line++)
        {
            text.Append("line ").Append(line).Append(" of a file that goes through ").Append(codec).Append('\n');
        }

        // Create the topic first. kcat is not idempotent by default, so a batch that a starting partition rejects would
        // be retried and stored after later batches.
        using (var client = new WireClient("127.0.0.1", _node.Port))
        {
            client.CreateTopic(codec);
        }

        var file = Encoding.ASCII.GetBytes(text.ToString());
        Clients.Kcat(file, "-b", _node.Address, "-t", codec, "-P", "-z", codec);
        Assert.Equal(
            text.ToString(), Clients.Kcat(null, "-b", _node.Address, "-t", codec, "-C", "-e", "-q", "-o", "beginning"));
        _node.Kill();
        StartAgain(codec);
        Assert.Equal(
            text.ToString(), Clients.Kcat(null, "-b", _node.Address, "-t", codec, "-C", "-e", "-q", "-o", "beginning"));
    }

    [SkippableFact]
    public void Keys_headers_and_nulls_survive_a_clean_restart()
    {
        Clients.Kcat(
            "k1|v1\nk2|\n"u8.ToArray(), "-b", _node.Address, "-t", "keyed", "-P", "-K", "|", "-Z", "-H", "h=x");
        Assert.Equal(0, _node.Stop());
        StartAgain("keyed");
        var read = Clients.Kcat(null, "-b", _node.Address, "-t", "keyed", "-C", "-e", "-q", "-f", "%o %k %s %S %h\\n");
        Assert.Equal("0 k1 v1 2 h=x\n1 k2  -1 h=x\n", read);
    }

    [SkippableFact]
    public void Reading_can_start_at_an_offset_or_a_timestamp()
    {
        Clients.Kcat("a\nb\nc\n"u8.ToArray(), "-b", _node.Address, "-t", "places", "-P");
        Assert.Equal("b\nc\n", Clients.Kcat(null, "-b", _node.Address, "-t", "places", "-C", "-e", "-q", "-o", "1"));
        Assert.Equal(
            "a\nb\nc\n", Clients.Kcat(null, "-b", _node.Address, "-t", "places", "-C", "-e", "-q", "-o", "s@1000"));
        Assert.Equal("c\n", Clients.Kcat(null, "-b", _node.Address, "-t", "places", "-C", "-e", "-q", "-o", "-1"));
    }

    [SkippableFact]
    public void An_idempotent_producer_and_acks_of_every_kind_are_served()
    {
        Clients.Kcat("one\n"u8.ToArray(), "-b", _node.Address, "-t", "acks", "-P", "-X", "enable.idempotence=true");
        Clients.Kcat("two\n"u8.ToArray(), "-b", _node.Address, "-t", "acks", "-P", "-X", "acks=1");
        Clients.Kcat("three\n"u8.ToArray(), "-b", _node.Address, "-t", "acks", "-P", "-X", "acks=0");
        Assert.Equal(
            "one\ntwo\nthree\n",
            Clients.Kcat(null, "-b", _node.Address, "-t", "acks", "-C", "-c", "3", "-q", "-o", "beginning"));
    }

    private void StartAgain(string topic)
    {
        SharedNode.Start(_node);
        using var client = new WireClient("127.0.0.1", _node.Port);
        client.AwaitLeaders(topic);
    }
}
