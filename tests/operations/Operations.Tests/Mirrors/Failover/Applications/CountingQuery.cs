using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>
/// A stateful exactly-once query that counts the records of each partition. Each row includes the latest record's ID.
/// </summary>
internal sealed class CountingQuery(string name, Deployment deployment) : Application(name, deployment)
{
    private readonly Query _query = new(name, deployment);

    public override Task CreateAsync() => _query.CreateAsync(
        "TABLE",
        "SELECT part AS k, AS_VALUE(part) AS part, MAX(id) AS id, COUNT(*) AS n FROM orders GROUP BY part",
        isExactlyOnce: true);

    public override Task RunAsync() => DrainAsync();

    // Reread the input on every attempt. Kafka acknowledges a commit before it writes the markers, so more records may
    // still become visible.
    public override Task DrainAsync() => Wait.UntilAsync(
        async () => (Last: (await Deployment.Active.ReadLastAsync(Input)).ConvertAll(record => record.Id),
            Rows: await ReadRowsAsync()),
        state => !state.Last.Except(state.Rows.Select(row => row.Id)).Any(),
        state => $"{Name} has not counted {string.Join(", ", state.Last)}: {string.Join(", ", state.Rows.Select(row => row.Value.ToJsonString()))}");

    public override Task StopAtSourceAsync() => _query.PauseAsync(Deployment.Source);

    public override Task StartAtTargetAsync(bool isForced) => _query.ResumeAsync();

    public override async Task CheckAsync() =>
        History.StateMatchesTheRecords(
            Input, (await ReadRowsAsync()).ToDictionary(row => (int)row.Value["part"]!, row => (int)row.Value["n"]!));

    private async Task<List<StoredRecord>> ReadRowsAsync()
    {
        var records = await Deployment.Active.ReadCommittedAsync(Output);
        var latest = records.GroupBy(row => row.Key).Select(rows => rows.Last());

        // A rebuild first deletes the old rows.
        return [.. latest.Where(row => row.Bytes.Length > 0)];
    }
}
