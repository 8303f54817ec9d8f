namespace Milena.Connect.Integration.Tests.Runtime.KafkaComparison;

[Trait("Set", "Full")]
public sealed class KafkaWorkerComparisonTests(TwoWorkers workers) : IClassFixture<TwoWorkers>
{
    /// <remarks>
    /// This is a single test because starting Kafka's worker is the main cost, and because the REST comparison must
    /// run first, while the workers have no connectors.
    /// </remarks>
    [SkippableFact]
    public async Task Responses_and_records_match_Kafkas_worker()
    {
        Skip.If(KafkaWorker.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");

        List<string> differences =
        [
            .. await RestComparison.FindDifferencesAsync(workers),
            .. await RecordComparison.FindDifferencesAsync(workers),
        ];

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }
}
