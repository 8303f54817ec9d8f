using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// The generated records have timestamps that are years old. A retention check between two requests must not expire
/// the state of their producers.
/// </summary>
[Trait("Set", "Full")]
public sealed class ProducerExpirationTests
{
    [SkippableTheory]
    [InlineData(293)]
    public void Milena_fences_producers_as_Kafka_does_despite_frequent_retention_checks(int seed)
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts both brokers for one seed; PROFILE=nightly has it");
        using var peers = new CheckingPeers();
        var generated = new GeneratedRequests(seed);
        peers.Compare($"seed {seed}", generated.Prepare, Enumerable.Range(0, 80).Select(_ => generated.Next()));
    }

    private sealed class CheckingPeers() : Peers(["log.retention.check.interval.ms=10"]);
}
