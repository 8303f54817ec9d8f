using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Milena.Host;

namespace Milena.Testing;

/// <summary>
/// Wraps Akka's TCP transport so that a node can be cut off. Its connections are then closed, and new ones are refused.
/// </summary>
/// <remarks>Akka creates it by reflection from the node's settings (<see cref="SettingsFor"/>).</remarks>
internal sealed class AkkaLink : Transport
{
    private const string Section = "akka.remote.dot-netty.tcp";
    private const string PlainTransport = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";
    private const string LinkKey = "milena-link";
    private const string CutOffReason = "the test has cut this node off";

    private static readonly ConcurrentDictionary<string, NodeLink> Links = new();

    private readonly Transport _inner;
    private readonly NodeLink _link;
    private readonly ILoggingAdapter _log;
    private readonly ConcurrentDictionary<AssociationHandle, bool> _openAssociations = new();

    /// <summary>Called by Akka, by reflection.</summary>
    public AkkaLink(ActorSystem system, Config config)
    {
        var isSecured = system.Settings.Setup.Get<NodeTransportSetup>().HasValue;
        var innerName = isSecured ? NodeTransport.ClassName : PlainTransport;
        var inner = Type.GetType(innerName, throwOnError: true)!;
        _inner = (Transport)Activator.CreateInstance(inner, system, config)!;
        _link = Links[config.GetString(LinkKey)];
        _log = Logging.GetLogger(system, typeof(AkkaLink));
        System = system;
        Config = config;
        _link.Cut += OnCut;
    }

    /// <inheritdoc/>
    public override string SchemeIdentifier => _inner.SchemeIdentifier;

    /// <inheritdoc/>
    public override long MaximumPayloadBytes => _inner.MaximumPayloadBytes;

    /// <summary>
    /// Registers a node's link, and returns the settings that make its Akka system use this transport.
    /// </summary>
    internal static IEnumerable<string> SettingsFor(string name, NodeLink link)
    {
        Links[name] = link;
        return
        [
            $"{Section}.transport-class={typeof(AkkaLink).FullName}, {typeof(AkkaLink).Assembly.GetName().Name}",
            $"{Section}.{LinkKey}={name}",
        ];
    }

    /// <summary>Removes the link of a node that will not start again.</summary>
    internal static void Forget(string name) => Links.TryRemove(name, out _);

    /// <inheritdoc/>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (address, inner) = await _inner.Listen();
        var listener = new TaskCompletionSource<IAssociationEventListener>();
        _ = listener.Task.ContinueWith(
            known => inner.TrySetResult(new Listener(this, known.Result)),
            TaskContinuationOptions.OnlyOnRanToCompletion);
        return (address, listener);
    }

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => _inner.IsResponsibleFor(remote);

    /// <inheritdoc/>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        if (_link.IsCut)
        {
            throw new InvalidAssociationException(CutOffReason);
        }

        var handle = await _inner.Associate(remoteAddress);
        if (!TryTrackAssociation(handle))
        {
            throw new InvalidAssociationException(CutOffReason);
        }

        return handle;
    }

    /// <inheritdoc/>
    public override Task<bool> Shutdown()
    {
        _link.Cut -= OnCut;
        return _inner.Shutdown();
    }

    /// <inheritdoc/>
    public override Task<bool> ManagementCommand(object message) => _inner.ManagementCommand(message);

    private void OnCut()
    {
        foreach (var handle in _openAssociations.Keys)
        {
            CloseAssociation(handle);
        }
    }

    /// <returns>False if the node was cut off meanwhile.</returns>
    private bool TryTrackAssociation(AssociationHandle handle)
    {
        _openAssociations[handle] = true;
        if (_link.IsCut)
        {
            CloseAssociation(handle);
            return false;
        }

        return true;
    }

    private void CloseAssociation(AssociationHandle handle)
    {
        if (_openAssociations.TryRemove(handle, out _))
        {
            handle.Disassociate(CutOffReason, _log);
        }
    }

    private sealed class Listener(AkkaLink transport, IAssociationEventListener inner) : IAssociationEventListener
    {
        public void Notify(IAssociationEvent ev)
        {
            if (ev is not InboundAssociation inbound || transport.TryTrackAssociation(inbound.Association))
            {
                inner.Notify(ev);
            }
        }
    }
}
