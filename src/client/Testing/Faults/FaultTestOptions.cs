using Milena.Client;

namespace Milena.Testing;

/// <summary>
/// What a fault test does to an application or its cluster. Each fault is repaired before the next one.
/// </summary>
public enum Fault
{
    /// <summary>An instance of the application is killed, and started again.</summary>
    InstanceKilled,

    /// <summary>
    /// The next instance that commits is killed before the request leaves, so the group gets the same records again.
    /// </summary>
    KilledBeforeCommit,

    /// <summary>
    /// The next instance that commits is killed when the broker has taken the commit, before the response arrives.
    /// </summary>
    KilledAfterCommit,

    /// <summary>An instance is disconnected from all brokers until its groups remove it. It keeps running.</summary>
    InstanceCutOff,

    /// <summary>A node is killed, and started again with its data.</summary>
    NodeKilled,

    /// <summary>
    /// A node is disconnected from the other nodes until they fence it. Clients still reach it. This fault is skipped
    /// in clusters with fewer than three nodes.
    /// </summary>
    NodeCutOff,

    /// <summary>
    /// The brokers' clock, and the timestamps of new records, jump 1 to 30 minutes ahead. The sessions of all members
    /// expire.
    /// </summary>
    ClockJump,
}

/// <summary>An application, its input, and what must hold after the faults.</summary>
public sealed record FaultTestOptions
{
    /// <summary>
    /// Sends the input with the given number, counted from 0, and completes when it is acknowledged. It is called about
    /// every 20 ms during the faults. The client waits through all faults and writes each record once. An exception
    /// fails the test.
    /// </summary>
    public required Func<MilenaClient, int, CancellationToken, Task> Send { get; init; }

    /// <summary>
    /// Runs one instance of the application with the given client, until the token is cancelled. Cancellation means
    /// that the process is dead: the client reaches no broker any more, and the code should have no further effect. An
    /// instance that ends by itself or throws is started again.
    /// </summary>
    public required Func<MilenaClient, CancellationToken, Task> Run { get; init; }

    /// <summary>
    /// Verifies the application's results, and throws if they are wrong. Receives a client and the number of inputs
    /// sent. After the last fault, while the instances still run, it is retried until it succeeds or
    /// <see cref="CheckTimeout"/> elapses, which cancels the token.
    /// </summary>
    public required Func<MilenaClient, int, CancellationToken, Task> Check { get; init; }

    /// <summary>
    /// Chooses the order of the faults, their victims and their lengths, but not the timing of threads. Null for a new
    /// seed.
    /// </summary>
    public int? Seed { get; init; }

    /// <summary>The cluster and its topics; by default three nodes.</summary>
    public TestBrokerOptions Broker { get; init; } = new() { Nodes = 3 };

    /// <summary>
    /// The options of all clients that the test hands out, such as their serdes and logs. The test sets their clock.
    /// </summary>
    public ClientOptions Client { get; init; } = new();

    /// <summary>How many instances of the application run side by side; 1 or more.</summary>
    public int Instances { get; init; } = 2;

    /// <summary>The faults of one round, in any order; by default one of each kind.</summary>
    public IReadOnlyList<Fault> Faults { get; init; } = Enum.GetValues<Fault>();

    /// <summary>How many times each of <see cref="Faults"/> is injected; 1 or more.</summary>
    public int Rounds { get; init; } = 1;

    /// <summary>
    /// How long the application may take after the last fault until <see cref="Check"/> passes; more than zero.
    /// </summary>
    public TimeSpan CheckTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Logs the seed, each fault and each instance failure. Pass, for example, a test's <c>output.WriteLine</c>.
    /// </summary>
    public Action<string>? Log { get; init; }
}

/// <summary>
/// A fault test has failed. The message has the seed and the faults, and the inner exception has the reason.
/// </summary>
public sealed class FaultTestException : Exception
{
    internal FaultTestException(int seed, IEnumerable<string> events, Exception reason)
        : base($"Seed = {seed} has broken the application: {reason.Message}\n{string.Join('\n', events)}", reason) =>
            Seed = seed;

    /// <summary>
    /// The seed of the failed run. Set it as <see cref="FaultTestOptions.Seed"/> to repeat the faults.
    /// </summary>
    public int Seed { get; }
}
