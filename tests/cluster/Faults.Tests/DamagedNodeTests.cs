using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>Damaged files on a single node, which has no peer to repair them from.</summary>
[Trait("Set", "Full")]
public sealed class DamagedNodeTests
{
    [Fact]
    public void A_sole_node_restores_its_identity_and_vote_and_refuses_to_start_without_its_metadata()
    {
        using var node = new NodeProcess().Start();
        node.Stop();
        var folder = Path.Combine(node.Data, "__cluster_metadata-0");
        var properties = Path.Combine(node.Data, "meta.properties");
        var identity = File.ReadAllText(properties);
        File.WriteAllText(properties, identity.Replace("node.id=1", "node.id=3", StringComparison.Ordinal));
        File.WriteAllBytes(Path.Combine(folder, "quorum-state"), new byte[100]);
        node.Start().Stop();
        Assert.Equal(identity, File.ReadAllText(properties));

        var segment = Directory.GetFiles(folder, "*.log").Single();
        var bytes = File.ReadAllBytes(segment);
        bytes[^1] ^= 1;
        File.WriteAllBytes(segment, bytes);
        var error = Assert.Throws<InvalidOperationException>(() => node.Start()).Message;
        Assert.Matches(@"has lost the offsets \d+ to \d+", error);
        Assert.Contains(segment, error, StringComparison.Ordinal);
        Assert.Equal(bytes, File.ReadAllBytes(segment));
    }
}
