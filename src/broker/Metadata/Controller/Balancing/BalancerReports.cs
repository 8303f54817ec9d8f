using System.Collections.Immutable;
using Milena.Metadata.Image;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>Logs the balancer's state for the operator, only when it changes.</summary>
internal sealed class BalancerReports(Action<string> log)
{
    private readonly Dictionary<int, string> _reportedStateByBroker = [];
    private string _reportedUnsettledBrokers = "";
    private List<string> _reportedLackOfRoom = [];

    /// <summary>Reports what no decommission's progress shows, once for as long as it lasts.</summary>
    public void ReportLackOfRoom(MetadataImage image, BalancePlan plan)
    {
        var unregistered = plan.UnplacedByBroker.Keys.Where(id => !image.Brokers.ContainsKey(id));
        List<string> notes =
        [
            .. plan.Unrelieved.Select(id => $"A disk of broker {id} is filling up, and no other broker has room"),
            .. unregistered.Select(id => $"No broker has room for some replicas of the unregistered broker {id}"),
        ];
        foreach (var note in notes.Except(_reportedLackOfRoom))
        {
            log(note);
        }

        _reportedLackOfRoom = notes;
    }

    public void ReportWaiting(string brokers)
    {
        if (_reportedUnsettledBrokers != brokers && brokers.Length > 0)
        {
            log($"Evening out waits until the brokers {brokers} have been there for a while");
        }

        _reportedUnsettledBrokers = brokers;
    }

    /// <summary>Reports each decommissioned broker's state once, and again when it changes.</summary>
    public void ReportProgress(ImmutableArray<DecommissionProgress> progress)
    {
        foreach (var id in _reportedStateByBroker.Keys.Where(id => progress.All(broker => broker.BrokerId != id))
            .ToList())
        {
            _reportedStateByBroker.Remove(id);
            log($"Broker {id} is not to be emptied any more");
        }

        foreach (var broker in progress)
        {
            var (state, sentence) = broker switch
            {
                { IsEmpty: true } =>
                    ("empty",
                        $"Broker {broker.BrokerId} holds no replica any more: it can be stopped and unregistered"),
                { IsStuck: true } =>
                    ("stuck",
                        $"Broker {broker.BrokerId} cannot be emptied of its last {broker.Replicas} replicas: "
                        + string.Join("; ", broker.Reasons)),
                _ => ("leaving", $"Broker {broker.BrokerId} is to be emptied, of {broker.Replicas} replicas"),
            };
            if (_reportedStateByBroker.GetValueOrDefault(broker.BrokerId) != state)
            {
                _reportedStateByBroker[broker.BrokerId] = state;
                log(sentence);
            }
        }
    }
}
