using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Metadata.Migrations;
using Milena.Metadata.Releases;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>
/// Registers a new broker, or a new incarnation of a known one. The broker is fenced until it reports that it has
/// caught up.
/// </summary>
public static partial class RegisterBrokerDecision
{
    /// <param name="nextOffset">
    /// The metadata offset that the registration will have; it becomes the broker's epoch.
    /// </param>
    /// <param name="clusterId">
    /// The cluster's own id: a broker that carries another one was formatted for another cluster.
    /// </param>
    public static Decision Decide(
        MetadataImage image,
        BrokerRegistrationRequest request,
        ControllerContext context,
        long nextOffset,
        string clusterId)
    {
        // A request without features from the running incarnation only updates its endpoints. See Amendment.
        if (request.Features.Count == 0 && image.Brokers.TryGetValue(request.BrokerId, out var running)
            && (running.IncarnationId, running.Epoch) == (request.IncarnationId, request.PreviousBrokerEpoch))
        {
            return UpdateEndpoints(running, request);
        }

        var error = ValidateRegistration(image, request, context, clusterId);
        if (error != ErrorCode.None)
        {
            return Decision.Reject(new BrokerRegistrationResponse { ErrorCode = error });
        }

        // A retry, or a request that its own retry has overtaken. A second epoch would count as an unclean restart, and
        // a broker that already runs would take it for another process and end.
        if (FindSameIncarnation(image, request) is { } registered)
        {
            return new Decision([], new BrokerRegistrationResponse { BrokerEpoch = registered.Epoch });
        }

        var records = new List<IMessage> { CreateRegistrationRecord(request, nextOffset) };
        if (image.Features.Keys.All(ReleaseFeatures.IsOwn))
        {
            // Only a new cluster takes Kafka's feature levels here. Later the operator raises them (UpdateFeatures),
            // once all brokers support them.
            records.AddRange(UpdateFeaturesDecision.CreateInitialFeatureRecords(image, context));
            // At once, so that no choice of a new cluster's user is taken for an earlier default.
            records.AddRange(ReplicationDefaultsUpgrade.Reconcile(image.With(records), context));
        }

        records.AddRange(ReleaseFeatures.RaiseLevelIfSupported(image.With(records)));

        // The image may still show the previous incarnation as leader. If it did not close its logs, it may also lack
        // records that it acknowledged.
        var changes = context.CreatePartitionChanges(image, id => id != request.BrokerId);
        records.AddRange(
            HasShutDownCleanly(image, request)
                ? changes.BrokerLeft(request.BrokerId)
                : changes.BrokerLostRecords(request.BrokerId));
        return new Decision(records, new BrokerRegistrationResponse { BrokerEpoch = nextOffset });
    }

    /// <summary>
    /// The request with which a running broker changes its addresses. Its epoch, state and partitions stay as they are.
    /// </summary>
    /// <remarks>
    /// The request names no features, which tells it from a restart.
    /// </remarks>
    public static BrokerRegistrationRequest Amendment(
        BrokerRegistration running, string clusterId, IEnumerable<BrokerEndPoint> endPoints) => new()
        {
            BrokerId = running.Id,
            ClusterId = clusterId,
            IncarnationId = running.IncarnationId,
            PreviousBrokerEpoch = running.Epoch,
            Listeners = [.. endPoints.Select(endPoint => new BrokerRegistrationRequest.Listener
        {
            Name = endPoint.ListenerName,
            Host = endPoint.Host,
            Port = (ushort)endPoint.Port,
            SecurityProtocol = endPoint.SecurityProtocol,
        })],
        };

    private static BrokerRegistration? FindSameIncarnation(MetadataImage image, BrokerRegistrationRequest request)
    {
        var registered = image.Brokers.GetValueOrDefault(request.BrokerId);
        var isSame = request.IncarnationId != Guid.Empty && registered?.IncarnationId == request.IncarnationId;
        return isSame ? registered : null;
    }

    private static Decision UpdateEndpoints(BrokerRegistration running, BrokerRegistrationRequest request)
    {
        var record = ImageRecords.Of(running);
        record.EndPoints = CreateRegistrationRecord(request, running.Epoch).EndPoints;
        return new Decision([record], new BrokerRegistrationResponse { BrokerEpoch = running.Epoch });
    }

    /// <summary>
    /// Whether the last registered incarnation closed all its logs, no other has run since, and no log directory is
    /// missing.
    /// </summary>
    private static bool HasShutDownCleanly(MetadataImage image, BrokerRegistrationRequest request) =>
        image.Brokers.TryGetValue(request.BrokerId, out var before)
        && before.Epoch == request.PreviousBrokerEpoch
        && before.LogDirectories.All(request.LogDirs.Contains);

    private static ErrorCode ValidateRegistration(
        MetadataImage image, BrokerRegistrationRequest request, ControllerContext context, string clusterId)
    {
        if (request.ClusterId != clusterId)
        {
            return ErrorCode.InconsistentClusterId;
        }

        var release = request.Features.Find(feature => feature.Name == ReleaseLevels.Feature)?.MaxSupportedVersion;
        if (release is not >= ReleaseLevels.Release05)
        {
            BrokerTooOld(context.Logger, request.BrokerId);
            return ErrorCode.UnsupportedVersion;
        }

        if (image.Features.Any(feature => !SupportsFeatureLevel(request, feature.Key, feature.Value)))
        {
            return ErrorCode.UnsupportedVersion;
        }

        if (!image.Brokers.TryGetValue(request.BrokerId, out var before))
        {
            return ErrorCode.None;
        }

        if (IsAnotherProcess(before, request) && context.IsReachable?.Invoke(before) == true)
        {
            return ErrorCode.DuplicateBrokerRegistration;
        }

        return HasLostAllDirectories(before, request) && HoldsOnlyCompleteReplica(image, request.BrokerId)
            ? ErrorCode.InvalidRegistration
            : ErrorCode.None;
    }

    private static bool HasLostAllDirectories(BrokerRegistration before, BrokerRegistrationRequest request) =>
        before.LogDirectories.Length > 0 && !before.LogDirectories.Any(request.LogDirs.Contains);

    /// <summary>
    /// Whether the broker is the only replica known to hold all records of a replicated partition. With empty disks it
    /// would be elected, and the other replicas would truncate what they still hold. If the disks are really lost, the
    /// operator can first unregister the broker (UnregisterBroker) or elect another replica uncleanly.
    /// </summary>
    private static bool HoldsOnlyCompleteReplica(MetadataImage image, int brokerId) => image.TopicsById.Values.Any(
        topic => topic.Partitions.Any(
            partition => partition.Replicas.Length > 1 && partition.Holders is [var last] && last == brokerId));

    private static bool SupportsFeatureLevel(BrokerRegistrationRequest request, string feature, short level) =>
        request.Features.Any(supported => supported.Name == feature && supported.MinSupportedVersion <= level
            && level <= supported.MaxSupportedVersion);

    /// <summary>
    /// Whether a second process claims the broker id. A process at the same cluster address has replaced the previous
    /// one: two cannot bind the same port.
    /// </summary>
    private static bool IsAnotherProcess(BrokerRegistration before, BrokerRegistrationRequest request)
    {
        var address = request.Listeners.Find(listener => listener.Name == BrokerEndPoint.ClusterListener);
        return before.IncarnationId != request.IncarnationId
            && before.EndPoint(BrokerEndPoint.ClusterListener) is { } previousAddress
            && (previousAddress.Host, previousAddress.Port) != (address?.Host, address?.Port);
    }

    private static RegisterBrokerRecord CreateRegistrationRecord(BrokerRegistrationRequest request, long epoch) => new()
    {
        BrokerId = request.BrokerId,
        IncarnationId = request.IncarnationId,
        BrokerEpoch = epoch,
        EndPoints = [.. request.Listeners.Select(listener => new RegisterBrokerRecord.BrokerEndpoint
        {
            Name = listener.Name,
            Host = listener.Host,
            Port = listener.Port,
            SecurityProtocol = listener.SecurityProtocol,
        })],
        Features = [.. request.Features.Select(feature => new RegisterBrokerRecord.BrokerFeature
        {
            Name = feature.Name,
            MinSupportedVersion = feature.MinSupportedVersion,
            MaxSupportedVersion = feature.MaxSupportedVersion,
        })],
        Rack = request.Rack,
        LogDirs = [.. request.LogDirs],
        Fenced = true,
    };

    /// <remarks>The response has no field for a message, and the broker could not show a new one.</remarks>
    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "Broker {BrokerId} is refused, because it runs a release before 0.5.0. Upgrade all nodes to 0.5.0 "
            + "first, or stop all nodes and start them with this release")]
    private static partial void BrokerTooOld(ILogger log, int brokerId);
}

/// <summary>
/// Unfences a broker that has caught up, fences one that is absent or asks for it, and moves leaders off one that shuts
/// down.
/// </summary>
/// <remarks>
/// Kafka's brokers send heartbeats continuously and are fenced when these stop. Here the Akka cluster watches the
/// brokers, and a heartbeat reports only a change: the broker is ready, shuts down, or has offline or cordoned log
/// directories. To fence an absent broker, the monitoring node sends a heartbeat with <c>WantFence</c> on its behalf.
/// </remarks>
public static class BrokerHeartbeatDecision
{
    // The values that set and clear a flag in a BrokerRegistrationChangeRecord.
    private const sbyte SetFlag = 1;
    private const sbyte ClearFlag = -1;

    public static Decision Decide(MetadataImage image, BrokerHeartbeatRequest request, ControllerContext context)
    {
        if (!image.Brokers.TryGetValue(request.BrokerId, out var broker) || broker.Epoch != request.BrokerEpoch)
        {
            return Decision.Reject(new BrokerHeartbeatResponse { ErrorCode = ErrorCode.StaleBrokerEpoch });
        }

        var decision = Decide(image, broker, request, context);
        return decision with
        {
            Records = [.. UpdateCordonedDirectories(image, broker, request.CordonedLogDirs), .. decision.Records],
        };
    }

    private static Decision Decide(
        MetadataImage image, BrokerRegistration broker, BrokerHeartbeatRequest request, ControllerContext context)
    {
        var caughtUp = request.CurrentMetadataOffset >= broker.Epoch;
        if (broker.LogDirectories.Any(request.OfflineLogDirs.Contains))
        {
            return HandleOfflineDirectories(image, broker, request.OfflineLogDirs, caughtUp, context);
        }

        if (request.WantShutDown)
        {
            return new Decision(
                BeginShutdown(image, broker, context),
                new BrokerHeartbeatResponse { IsCaughtUp = caughtUp, IsFenced = broker.Fenced, ShouldShutDown = true });
        }

        if (request.WantFence)
        {
            return new Decision(
                FenceBroker(image, broker, context),
                new BrokerHeartbeatResponse { IsCaughtUp = caughtUp, IsFenced = true });
        }

        if (broker is { Fenced: false, InControlledShutdown: true })
        {
            return new Decision(
                CancelShutdown(image, broker, context),
                new BrokerHeartbeatResponse { IsCaughtUp = caughtUp, IsFenced = false });
        }

        if (broker.Fenced && caughtUp && context.IsPresent(broker))
        {
            return new Decision(
                UnfenceBroker(image, broker, context),
                new BrokerHeartbeatResponse { IsCaughtUp = true, IsFenced = false });
        }

        return Decision.Reject(new BrokerHeartbeatResponse { IsCaughtUp = caughtUp, IsFenced = broker.Fenced });
    }

    /// <param name="cordoned">Null if the heartbeat does not report cordoned directories.</param>
    private static IEnumerable<IMessage> UpdateCordonedDirectories(
        MetadataImage image, BrokerRegistration broker, List<Guid>? cordoned)
    {
        if (cordoned is null
            || !Features.CordonsDirectories(image)
            || broker.CordonedDirectories.ToHashSet().SetEquals(cordoned))
        {
            return [];
        }

        return
        [
            new BrokerRegistrationChangeRecord
            {
                BrokerId = broker.Id,
                BrokerEpoch = broker.Epoch,
                CordonedLogDirs = cordoned,
            },
        ];
    }

    /// <summary>
    /// Handles only the offline directories. The broker repeats the rest of its heartbeat when it sees the result.
    /// </summary>
    private static Decision HandleOfflineDirectories(
        MetadataImage image, BrokerRegistration broker, List<Guid> offline, bool caughtUp, ControllerContext context)
    {
        ImmutableArray<Guid> online = [.. broker.LogDirectories.Where(directory => !offline.Contains(directory))];
        if (online.IsEmpty)
        {
            // The broker has no working directory left and is about to stop.
            return new Decision(
                FenceBroker(image, broker, context),
                new BrokerHeartbeatResponse { IsCaughtUp = caughtUp, IsFenced = true });
        }

        var updatedImage =
            image with { Brokers = image.Brokers.SetItem(broker.Id, broker with { LogDirectories = online }) };
        return new Decision(
            [
                new BrokerRegistrationChangeRecord
                {
                    BrokerId = broker.Id,
                    BrokerEpoch = broker.Epoch,
                    LogDirs = [.. online],
                },
                .. context.CreatePartitionChanges(updatedImage, mayLead: _ => true).DirectoriesFailed(broker.Id),
            ],
            new BrokerHeartbeatResponse { IsCaughtUp = caughtUp, IsFenced = broker.Fenced });
    }

    private static List<IMessage> FenceBroker(MetadataImage image, BrokerRegistration broker, ControllerContext context)
    {
        if (broker.Fenced)
        {
            return [];
        }

        return
        [
            new BrokerRegistrationChangeRecord { BrokerId = broker.Id, BrokerEpoch = broker.Epoch, Fenced = SetFlag },
            .. context.CreatePartitionChanges(image, id => id != broker.Id).BrokerLeft(broker.Id),
        ];
    }

    private static List<IMessage> UnfenceBroker(
        MetadataImage image, BrokerRegistration broker, ControllerContext context)
    {
        var unfenced = image with { Brokers = image.Brokers.SetItem(broker.Id, broker with { Fenced = false }) };
        return
        [
            new BrokerRegistrationChangeRecord { BrokerId = broker.Id, BrokerEpoch = broker.Epoch, Fenced = ClearFlag },
            .. context.CreatePartitionChanges(unfenced, mayLead: _ => true).OnBrokerActive(broker.Id),
            .. AwaitedSurvivors.EndWait(image, broker.Id),
        ];
    }

    /// <summary>Ends a controlled shutdown: the broker continues after all, and may join ISRs and lead again.</summary>
    private static List<IMessage> CancelShutdown(
        MetadataImage image, BrokerRegistration broker, ControllerContext context)
    {
        var updatedImage =
            image with { Brokers = image.Brokers.SetItem(broker.Id, broker with { InControlledShutdown = false }) };
        return
        [
            new BrokerRegistrationChangeRecord
            {
                BrokerId = broker.Id,
                BrokerEpoch = broker.Epoch,
                InControlledShutdown = ClearFlag,
            },
            .. context.CreatePartitionChanges(updatedImage, mayLead: _ => true).OnBrokerActive(broker.Id),
        ];
    }

    /// <summary>
    /// Hands leaderships over before the broker stops, so that clients need not wait until its absence is detected.
    /// </summary>
    private static List<IMessage> BeginShutdown(
        MetadataImage image, BrokerRegistration broker, ControllerContext context)
    {
        if (broker.InControlledShutdown)
        {
            return [];
        }

        return
        [
            new BrokerRegistrationChangeRecord
            {
                BrokerId = broker.Id,
                BrokerEpoch = broker.Epoch,
                InControlledShutdown = SetFlag,
            },
            .. context.CreatePartitionChanges(image, id => id != broker.Id).BrokerLeft(broker.Id),
        ];
    }
}

/// <summary>Removes a broker's registration. Its replicas stay assigned to it until they are moved.</summary>
public static class UnregisterBrokerDecision
{
    public static Decision Decide(MetadataImage image, UnregisterBrokerRequest request, ControllerContext context)
    {
        if (!image.Brokers.TryGetValue(request.BrokerId, out var broker))
        {
            return Decision.Reject(new UnregisterBrokerResponse
            {
                ErrorCode = ErrorCode.BrokerIdNotRegistered,
                ErrorMessage = $"No broker with id {request.BrokerId} is registered.",
            });
        }

        // No partition may go on waiting for this broker.
        var withoutWait = image.With([.. AwaitedSurvivors.EndWait(image, broker.Id)]);
        var records = context.CreatePartitionChanges(withoutWait, id => id != broker.Id)
            .BrokerLostRecords(broker.Id)
            .ToList();
        records.AddRange(CreateRemovalRecords(image, broker));
        return new Decision(records, new UnregisterBrokerResponse());
    }

    /// <summary>Removes a registration, and what must not apply to a later broker with its id.</summary>
    public static IEnumerable<IMessage> CreateRemovalRecords(MetadataImage image, BrokerRegistration broker)
    {
        List<IMessage> records = [new UnregisterBrokerRecord { BrokerId = broker.Id, BrokerEpoch = broker.Epoch }];
        if (BalancerSettings.IsLeaving(image, broker.Id))
        {
            records.Add(ClearDecommission(broker.Id));
        }

        return records.Concat(AwaitedSurvivors.EndWait(image, broker.Id));
    }

    private static ConfigRecord ClearDecommission(int brokerId)
    {
        var target = ConfigResource.Broker(brokerId);
        return new ConfigRecord
        {
            ResourceType = (sbyte)target.Type,
            ResourceName = target.Name,
            Name = OwnBrokerSettings.Decommission,
            Value = null
        };
    }
}
