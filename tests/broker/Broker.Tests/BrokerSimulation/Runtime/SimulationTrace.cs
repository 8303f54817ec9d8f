using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>What a run prints while it goes on.</summary>
internal enum TraceLevel
{
    None,

    /// <summary>The logs of the brokers, the clients and the faults.</summary>
    Lines,

    /// <summary>Also each step and message. Comparing two such traces shows where a replay departs.</summary>
    Steps,
}

/// <summary>What a run did: a hash of all its steps and messages, and its last lines for a reader.</summary>
internal sealed class SimulationTrace(TraceLevel level)
{
    private const int MaxLines = 60;
    private const ulong HashMultiplier = 0x9E3779B97F4A7C15;

    private readonly Queue<string> _lastLines = new();

    public ulong Hash { get; private set; }

    public IEnumerable<string> LastLines => _lastLines;

    public void AddStep(TimeSpan time, SimulatedProcess owner, object work)
    {
        AddToHash(time.Ticks + owner.Machine.Id);
        if (level == TraceLevel.Steps)
        {
            Console.WriteLine($"step {time} {owner} {NameOf(work)}");
        }
    }

    public void AddMessage(Frame frame)
    {
        AddToHash(Crc32C.Compute(frame.Body));
        if (level == TraceLevel.Steps)
        {
            Console.WriteLine($"message {(ApiKey)frame.ApiKey} {Convert.ToHexString(frame.Body)}");
        }
    }

    /// <remarks>Lines are not hashed, because stack traces depend on what the JIT compiler has inlined.</remarks>
    public void AddLine(string line)
    {
        if (level >= TraceLevel.Lines)
        {
            Console.WriteLine(line);
        }

        _lastLines.Enqueue(line);
        if (_lastLines.Count > MaxLines)
        {
            _lastLines.Dequeue();
        }
    }

    public static string NameOf(object work) =>
        work is Action action ? $"{action.Method.DeclaringType}.{action.Method.Name}" : $"{work.GetType()}";

    private void AddToHash(long value) => Hash = (ulong.RotateLeft(Hash, 23) ^ (ulong)value) * HashMultiplier;
}
