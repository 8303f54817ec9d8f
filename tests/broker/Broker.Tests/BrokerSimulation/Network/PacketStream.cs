namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>One direction of a TCP connection: packets arrive in order, and lost ones are sent again.</summary>
/// <remarks>
/// It goes on after the sender has closed the connection or died, so a request can arrive long after its retry.
/// </remarks>
internal sealed class PacketStream(SimulatedNetwork network, Machine from, Machine to)
{
    private const int MaxRetransmissions = 5;

    private static readonly TimeSpan FirstRetransmissionDelay = TimeSpan.FromMilliseconds(200);

    private readonly Queue<Action> _unsent = new();
    private readonly int _powerCutsAtStart = from.PowerCutCount;

    /// <summary>Whether the stream has given up. Nothing arrives afterwards.</summary>
    public bool IsBroken { get; private set; }

    /// <inheritdoc cref="SimulatedNetwork.TrySendPacket" path="/param"/>
    public void Send(Action arrive)
    {
        _unsent.Enqueue(arrive);
        if (_unsent.Count == 1)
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
        var arrive = _unsent.Dequeue();
        if (_unsent.Count > 0)
        {
            TransmitOldestPacket(retransmissions: 0);
        }

        arrive();
    }
}
