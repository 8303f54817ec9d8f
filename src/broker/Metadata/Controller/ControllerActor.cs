using Akka.Actor;
using Akka.Event;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Migrations;
using Milena.Metadata.Releases;
using Milena.Platform;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// The only writer of the cluster's metadata. It runs only while its node leads the quorum. It handles one request at a
/// time, and turns each into a <see cref="Decision"/>: records to append, and a response that is sent once those
/// records are committed and applied.
/// </summary>
/// <remarks>
/// Decisions use the actor's latest image, which may be ahead of the committed one. A failed append makes that image
/// invalid: the actor fails all waiting requests and stops, and a new actor starts from the committed image when the
/// node leads again. The actor is never restarted, because a restart would use its initial image. A decision that
/// throws, or whose records do not fit the image, is a bug in that decision and fails only its own request.
/// </remarks>
public sealed class ControllerActor : ReceiveActor, IWithTimers
{
    /// <summary>
    /// Decide on a request in Kafka's own form: CreateTopics, AllocateProducerIds, BrokerRegistration and so on.
    /// </summary>
    /// <param name="Reply">
    /// Completed once. Fails with <see cref="NotControllerException"/> if this node is no longer the controller.
    /// </param>
    public sealed record Decide(IRequestMessage Request, TaskCompletionSource<IResponseMessage> Reply)
        : INoSerializationVerificationNeeded;

    /// <summary>The metadata is committed up to the image's offset, and applied on this node.</summary>
    public sealed record Applied(MetadataImage Image) : INoSerializationVerificationNeeded;

    /// <summary>Create the first user, store the replication defaults and raise the release level, if due.</summary>
    public sealed record ReconcileMetadata : INoSerializationVerificationNeeded
    {
        public static ReconcileMetadata Instance { get; } = new();
    }

    /// <summary>Give leaders back to the preferred replicas.</summary>
    public sealed record BalanceLeaders : INoSerializationVerificationNeeded
    {
        public static BalanceLeaders Instance { get; } = new();
    }

    /// <summary>
    /// Continue to return leaderships to brokers that came back, to add missing replicas, to empty decommissioned
    /// brokers and to even out the others.
    /// </summary>
    public sealed record BalanceReplicas : INoSerializationVerificationNeeded
    {
        public static BalanceReplicas Instance { get; } = new();
    }

    /// <summary>Remove the delegation tokens that have expired.</summary>
    public sealed record SweepTokens : INoSerializationVerificationNeeded
    {
        public static SweepTokens Instance { get; } = new();
    }

    /// <summary>Write the ledger, unless the metadata has it already.</summary>
    public sealed record StoreVoterLedger(VoterLedger Ledger) : INoSerializationVerificationNeeded;

    private static readonly TimeSpan ReconcileInterval = TimeSpan.FromSeconds(1);

    private readonly IMetadataLog _log;
    private readonly ControllerContext _context;
    private readonly int _epoch;
    private readonly Queue<(long Offset, IResponseMessage Response, TaskCompletionSource<IResponseMessage> Reply)> _uncommitted = new();
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private MetadataImage _latestImage;
    private long _appliedOffset;
    private bool _isDiskFull;

    public ControllerActor(
        IMetadataLog log, MetadataImage image, ControllerContext context, string clusterId, int epoch)
    {
        _log = log;
        _latestImage = image;
        _context = context with { ClusterId = clusterId };
        _epoch = epoch;
        _appliedOffset = image.Offset;
        Receive<Decide>(OnDecide);
        Receive<Applied>(OnApplied);
        Receive<StoreVoterLedger>(store => RunPeriodicDecision((latest, _) => store.Ledger.CreateRecords(latest)));
        Receive<ReconcileMetadata>(_ =>
        {
            RunPeriodicDecision(InitialUsers.Reconcile);
            RunPeriodicDecision(ReplicationDefaultsUpgrade.Reconcile);
            RunPeriodicDecision(MinInSyncDecisions.Reconcile);
            RunPeriodicDecision(MirrorSlotUpgrade.Reconcile);
            RunPeriodicDecision((latest, _) => ReleaseFeatures.RaiseLevelIfSupported(latest));
        });
        Receive<BalanceLeaders>(_ => RunPeriodicDecision(ElectLeadersDecision.Balance));
        Receive<SweepTokens>(_ => RunPeriodicDecision(TokenDecisions.Sweep));
        var startedAt = context.Time.GetTimestamp();
        var balancer = new Balancer(
            () => context.Time.GetElapsedTime(startedAt),
            message => BalancerEvents.Progress(context.Logger, message, epoch));
        var leaderRestorer = new PreferredLeaderRestorer(() => context.Time.GetElapsedTime(startedAt));
        Receive<BalanceReplicas>(_ =>
        {
            RunPeriodicDecision(leaderRestorer.Reconcile);
            RunPeriodicDecision(balancer.Reconcile);
        });
    }

    public ITimerScheduler? Timers { get; set; }

    /// <param name="epoch">The epoch in which this node leads the quorum.</param>
    public static Props Props(
        IMetadataLog log, MetadataImage image, ControllerContext context, string clusterId, int epoch) =>
        Akka.Actor.Props.Create(() => new ControllerActor(log, image, context, clusterId, epoch));

    protected override void PreStart()
    {
        Timers!.StartPeriodicTimer(ReconcileMetadata.Instance, ReconcileMetadata.Instance, ReconcileInterval);
        Timers.StartPeriodicTimer(BalanceReplicas.Instance, BalanceReplicas.Instance, ReconcileInterval);
        Timers.StartPeriodicTimer(
            SweepTokens.Instance,
            SweepTokens.Instance,
            _context.Settings.GetMs("delegation.token.expiry.check.interval.ms"));
        if (_context.Settings.GetBool("auto.leader.rebalance.enable"))
        {
            Timers.StartPeriodicTimer(
                BalanceLeaders.Instance, BalanceLeaders.Instance,
                TimeSpan.FromSeconds(_context.Settings.GetLong("leader.imbalance.check.interval.seconds")));
        }

        if (_context.InitialUser is not null)
        {
            // Create the first user before the first broker registers: the operator logs in as soon as the cluster
            // responds.
            Self.Tell(ReconcileMetadata.Instance, ActorRefs.NoSender);
        }

        base.PreStart();
    }

    protected override void PostStop()
    {
        _context.Settled.MarkUnsettled();
        FailPendingRequests(new NotControllerException("The controller stopped."));
        base.PostStop();
    }

    private void OnDecide(Decide decide)
    {
        if (TryDecide(decide) is not { } decision)
        {
            return;
        }

        if (decision.Records.Count == 0)
        {
            var lastOffset = _log.EndOffset - 1;
            if (lastOffset <= _appliedOffset)
            {
                _context.Settled.MarkSettled(Self);
            }

            RespondWhenApplied(lastOffset, decision.Response, decide.Reply);
            return;
        }

        var (offset, failure) = AppendAndApplyRecords(decision.Records);
        if (failure is null)
        {
            RespondWhenApplied(offset, decision.Response, decide.Reply);
        }
        else
        {
            decide.Reply.SetException(failure);
        }
    }

    /// <summary>Makes and writes a decision that no request asked for.</summary>
    private void RunPeriodicDecision(Func<MetadataImage, ControllerContext, IReadOnlyList<IMessage>> decide)
    {
        IReadOnlyList<IMessage> records;
        try
        {
            records = PrepareAppend(decide(_latestImage, _context));
        }
        catch (Exception e)
        {
            _logger.Error(e, "Epoch {0}: {1} cannot decide", _epoch, decide.Method.DeclaringType?.Name);
            return;
        }

        if (records.Count > 0)
        {
            _logger.Info("Epoch {0}: {1} records by {2}", _epoch, records.Count, decide.Method.DeclaringType?.Name);
            AppendAndApplyRecords(records);
        }
    }

    /// <returns>
    /// The offset of the last record, or a failure. A failed write fails all requests and stops the actor, unless the
    /// disk is full.
    /// </returns>
    private (long Offset, Exception? Failure) AppendAndApplyRecords(IReadOnlyList<IMessage> records)
    {
        // Replay first: once a record that does not fit is committed, no node can apply the log.
        var delta = new MetadataDelta(_latestImage);
        try
        {
            foreach (var record in records)
            {
                delta.Replay(record);
            }
        }
        catch (Exception e)
        {
            _logger.Error(e, "Epoch {0}: a decision of {1} records does not fit the metadata", _epoch, records.Count);
            return (-1, new InvalidOperationException(e.Message, e));
        }

        try
        {
            _context.Settled.MarkUnsettled();
            var offset = _log.Append(_epoch, records);
            _latestImage = delta.Apply(offset, _epoch);
            if (Invariant.Enabled)
            {
                ControllerInvariants.CheckDecision(delta, _latestImage, Invariant.Check);
            }

            _isDiskFull = false;
            return (offset, null);
        }
        catch (MetadataDiskFullException e)
        {
            if (!_isDiskFull)
            {
                _logger.Warning("Epoch {0}: {1}", _epoch, e.Message);
            }

            _isDiskFull = true;
            return (-1, new NotControllerException(e.Message));
        }
        catch (Exception e)
        {
            // Losing the leadership is normal, for example while the node stops.
            var level = e is NotControllerException ? Akka.Event.LogLevel.InfoLevel : Akka.Event.LogLevel.ErrorLevel;
            _logger.Log(level, e, "Epoch {0}: cannot write a decision of {1} records", _epoch, records.Count);
            FailPendingRequests(e);
            Context.Stop(Self);
            return (-1, e);
        }
    }

    private Decision? TryDecide(Decide decide)
    {
        try
        {
            var decision = DispatchRequest(decide.Request);
            return decision with { Records = PrepareAppend(decision.Records) };
        }
        catch (Exception e)
        {
            _logger.Error(e, "Epoch {0}: cannot decide on {1}", _epoch, decide.Request.GetType().Name);
            decide.Reply.SetException(new InvalidOperationException(e.Message, e));
            return null;
        }
    }

    /// <summary>Completes a decision's records, in a form that all registered brokers can read.</summary>
    private IReadOnlyList<IMessage> PrepareAppend(IReadOnlyList<IMessage> records)
    {
        var withLosses = LossDecisions.AddElectionLosses(_latestImage, records, _context.Time);
        return StateAsSettings.ForAppend(_latestImage, withLosses);
    }

    private Decision DispatchRequest(IRequestMessage request) =>
        request switch
        {
            CreateTopicsRequest create => CreateTopicsDecision.Decide(_latestImage, create, _context),
            DeleteTopicsRequest delete => DeleteTopicsDecision.Decide(_latestImage, delete),
            CreatePartitionsRequest create => CreatePartitionsDecision.Decide(_latestImage, create, _context),
            IncrementalAlterConfigsRequest alter => AlterConfigsDecision.Decide(_latestImage, alter, _context),
            AlterConfigsRequest alter => AlterConfigsDecision.Decide(_latestImage, alter, _context),
            AllocateProducerIdsRequest allocate => AllocateProducerIdsDecision.Decide(_latestImage, allocate),
            BrokerRegistrationRequest { BrokerId: NodeIdDecision.NoId } query =>
                NodeIdDecision.Decide(_latestImage, query, _context),
            BrokerRegistrationRequest register =>
                RegisterBrokerDecision.Decide(_latestImage, register, _context, _log.EndOffset, _context.ClusterId),
            BrokerHeartbeatRequest beat => BrokerHeartbeatDecision.Decide(_latestImage, beat, _context),
            AlterPartitionRequest alter => AlterPartitionDecision.Decide(_latestImage, alter, _context),
            AssignReplicasToDirsRequest assign => AssignReplicasToDirsDecision.Decide(_latestImage, assign, _context),
            ElectLeadersRequest elect => ElectLeadersDecision.Decide(_latestImage, elect, _context),
            AlterPartitionReassignmentsRequest alter =>
                AlterPartitionReassignmentsDecision.Decide(_latestImage, alter, _context),
            UpdateFeaturesRequest update => UpdateFeaturesDecision.Decide(_latestImage, update, _context),
            UnregisterBrokerRequest unregister => UnregisterBrokerDecision.Decide(_latestImage, unregister, _context),
            AlterUserScramCredentialsRequest alter =>
                AlterUserScramCredentialsDecision.Decide(_latestImage, alter),
            SetScramKeysRequest set => AlterUserScramCredentialsDecision.SetKeys(_latestImage, set),
            CreateAclsRequest create => CreateAclsDecision.Decide(_latestImage, create, _context),
            DeleteAclsRequest delete => DeleteAclsDecision.Decide(_latestImage, delete),
            CreateDelegationTokenRequest create => TokenDecisions.Create(_latestImage, create, _context),
            RenewDelegationTokenRequest renew => TokenDecisions.Renew(_latestImage, renew, _context),
            ExpireDelegationTokenRequest expire => TokenDecisions.Expire(_latestImage, expire, _context),
            AlterClientQuotasRequest alter => AlterClientQuotasDecision.Decide(_latestImage, alter),
            AlterMirrorRequest alter => MirrorDecisions.Decide(_latestImage, alter, _context),
            AddForksRequest add => ForkDecisions.Add(_latestImage, add),
            ReportLossesRequest report => LossDecisions.Report(_latestImage, report),
            AcknowledgeLossesRequest acknowledge => LossDecisions.Acknowledge(_latestImage, acknowledge),
            _ => throw new ArgumentException($"The controller does not decide on {request.GetType().Name}."),
        };

    private void RespondWhenApplied(
        long offset, IResponseMessage response, TaskCompletionSource<IResponseMessage> reply)
    {
        if (offset <= _appliedOffset)
        {
            reply.SetResult(response);
        }
        else
        {
            _uncommitted.Enqueue((offset, response, reply));
        }
    }

    private void OnApplied(Applied applied)
    {
        _appliedOffset = Math.Max(_appliedOffset, applied.Image.Offset);
        if (applied.Image.Offset == _latestImage.Offset)
        {
            // Both images have the same content. Sharing the store's objects halves the memory.
            _latestImage = applied.Image;
        }

        while (_uncommitted.TryPeek(out var next) && next.Offset <= _appliedOffset)
        {
            _uncommitted.Dequeue();
            next.Reply.SetResult(next.Response);
        }
    }

    private void FailPendingRequests(Exception cause)
    {
        while (_uncommitted.TryDequeue(out var next))
        {
            next.Reply.SetException(cause);
        }
    }
}
