using System.Diagnostics;
using Milena.Bench.Raw;

namespace Milena.Bench.Compare;

/// <summary>The <see cref="FloorServer"/>, in a process of its own.</summary>
internal sealed class FloorCluster(CancellationToken cancellationToken)
    : MeasuredCluster(SystemNames.Floor, nodes: 1, cancellationToken)
{
    // It takes part in no row with TLS.
    public override void AddTlsListeners()
    {
    }

    protected override ProcessStartInfo BuildCommand(int node) =>
        new("dotnet", [typeof(FloorServer).Assembly.Location, FloorServer.Command, Folder, $"{Ports[node]}"]);

    protected override IReadOnlyList<LoadTarget> CreatePartitions(string topic, int partitions, bool isDurable) =>
        [.. Enumerable.Range(0, partitions).Select(partition => new LoadTarget(Ports[0], topic, partition))];

    // FloorServer holds one topic at a time, so a request for any other topic deletes the current one.
    protected override void DeleteTopic(string topic) => new LoadTarget(Ports[0], "empty", Partition: 0).ReadState();
}
