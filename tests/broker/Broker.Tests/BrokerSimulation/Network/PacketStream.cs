namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>One direction of a TCP connection: packets arrive in order, and lost ones are sent again.</summary>
/// <remarks>
/// It goes on after the sender has closed the connection or died, so a request can arrive long after its retry.
/// </remarks>
internal sealed class PacketStream(SimulatedNetwork network, Machine from, Machine to)
{
    private const int MaxRetransmissions = 5;

    private static readonly TimeSpan FirstRetransmissionDelay = TimeSpan.FromMilliseconds(200);

    private readonly Queue<(Action Arrive, TimeSpan Delay)> _unsent = new();
    private readonly int _powerCutsAtStart = from.PowerCutCount;

    /// <summary>Whether the stream has given up. Nothing arrives afterwards.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>Whether a packet may still arrive.</summary>
    public bool IsSending => _unsent.Count > 0 && !IsBroken;

    /// <param name="arrive"><inheritdoc cref="SimulatedNetwork.TrySendPacket" path="/param"/></param>
    /// <param name="delay">How long this packet, and so all later ones, are held back.</param>
    public void Send(Action arrive, TimeSpan delay = default)
    {
        network.MessageCount++;
        _unsent.Enqueue((arrive, delay));
        if (_unsent.Count == 1)
        {
            StartOldestPacket();
        }
    }

    private void StartOldestPacket()
    {
        var delay = _unsent.Peek().Delay;
        if (delay > TimeSpan.Zero)
        {
            network.World.Post(delay, () => TransmitOldestPacket(retransmissions: 0));
        }
        else
        {
            TransmitOldestPacket(retransmissions: 0);
        }
    }

    private void TransmitOldestPacket(int retransmissions)
    {
        if (from.PowerCutCount != _powerCutsAtStart || retransmissions > MaxRetransmissions)
        {
            IsBroken = true;
            return;
        }

        if (!network.TrySendPacket(from, to, DeliverOldestPacket))
        {
            var delay = FirstRetransmissionDelay * (1 << retransmissions);
            network.World.Post(delay, () => TransmitOldestPacket(retransmissions + 1));
        }
    }

    private void DeliverOldestPacket()
    {
        var arrive = _unsent.Dequeue().Arrive;
        if (_unsent.Count > 0)
        {
            StartOldestPacket();
        }

        arrive();
    }
}
