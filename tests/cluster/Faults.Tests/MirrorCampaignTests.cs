using Milena.Faults.Mirrors;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests;

/// <summary>Two clusters of real processes, of which one mirrors the other.</summary>
[Collection(nameof(CampaignTests))]
[Trait("Set", "Full")]
public sealed class MirrorCampaignTests(ITestOutputHelper output)
{
    [SkippableFact]
    public Task Records_of_Kafka_with_transactions_compaction_and_five_codecs_keep_their_bytes_and_offsets() =>
        RunAsync(new FaultsOptions { Mirror = MirrorTrial.Equal });

    [SkippableTheory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public Task Applications_move_in_and_back_without_loss_or_repetition_while_nodes_of_both_clusters_are_killed(
        bool fromKafka, int seed) =>
        RunAsync(new()
        {
            Mirror = MirrorTrial.Moving,
            SourceIsKafka = fromKafka,
            Seed = seed,
            Seconds = 20,
            Rate = 150,
            Partitions = 3,
        });

    private async Task RunAsync(FaultsOptions options)
    {
        Skip.IfNot(TestProfile.IsNightly, "it takes minutes; PROFILE=nightly has them");
        Skip.If(
            string.IsNullOrEmpty(Environment.GetEnvironmentVariable("KAFKA_LIBS")),
            "KAFKA_LIBS names no folder of Kafka's jars");
        await using var reported = new StringWriter();
        try
        {
            Assert.Empty(await MirrorTrials.RunAsync(options, reported));
        }
        finally
        {
            output.WriteLine(reported.ToString());
        }
    }
}
