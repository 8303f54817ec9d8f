using System.Diagnostics;
using System.Globalization;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Remade;

/// <summary>Groups that come and go beside the load, and what their coordinators remember of them.</summary>
public sealed class RemadeGroups
{
    private const int Count = 24;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly Random _random;
    private readonly List<RemadeGroup> _groups;

    /// <param name="topic">The topic for which the groups commit offsets.</param>
    public RemadeGroups(ClusterClient client, string topic, Stopwatch clock, Random random)
    {
        _random = random;
        _groups =
        [
            .. Enumerable.Range(0, Count)
                .Select(
                    index => new RemadeGroup(
                        client, string.Create(CultureInfo.InvariantCulture, $"remade-group-{index}"), topic, clock))
        ];
    }

    /// <summary>Gets the fetched offsets that contradict what the groups committed or deleted.</summary>
    public IEnumerable<Violation> Violations =>
        _groups.SelectMany(group => group.Ledger.Violations).Select(violation => violation with { Partition = -1 });

    /// <summary>Commits offsets of every group, and deletes every third group again, chosen by chance.</summary>
    public void Change()
    {
        foreach (var group in _groups)
        {
            group.Commit();
            if (_random.Next(3) == 0)
            {
                group.Delete();
            }
        }
    }

    /// <summary>Asks what is committed, of every group.</summary>
    /// <exception cref="TimeoutException">A group has no coordinator that responds.</exception>
    public void Check() =>
        _groups.ForEach(group => Wait.Until(group.Check, Timeout, () => "the coordinator of every group answers"));
}
