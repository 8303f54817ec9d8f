using Akka.Persistence.Query;
using Akka.Streams;
using Milena.Akka.Persistence;
using Milena.Operations.Tests.Mirrors.Failover;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Lists the accounts' events outside the cluster, and stores its offset with them.</summary>
internal sealed class Projection(string topic, Deployment deployment) : Accounts(topic, deployment)
{
    private readonly List<(int Id, string Offset)> _rows = [];

    public override async Task<List<int>> ReadResultAsync()
    {
        var offset = _rows.Count == 0 ? Offset.NoOffset() : JournalOffset.Parse(_rows[^1].Offset);
        await Actors.GetMilenaReadJournal().CurrentAllEvents(offset).RunForeach(
            envelope => _rows.Add((((AccountActor.Charged)envelope.Event).Id, $"{envelope.Offset}")),
            Actors.Materializer());
        return _rows.ConvertAll(row => row.Id);
    }

    public override Task ContinueAsync(string command)
    {
        _rows.Clear();
        return Task.CompletedTask;
    }
}
