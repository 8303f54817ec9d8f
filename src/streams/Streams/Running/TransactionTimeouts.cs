using Microsoft.Extensions.Logging;

namespace Milena.Streams;

/// <summary>Chooses the transaction timeout for each run of a thread.</summary>
/// <remarks>
/// The default is short, because readers wait for it after a crash. A step that always outlasts it would be repeated
/// for ever, so the run after such a failure gets a longer one. A timeout that the application has set never changes.
/// </remarks>
internal sealed partial class TransactionTimeouts(ApplicationSetup setup)
{
    /// <summary>A third of what brokers allow by default, and as long as a group waits for a busy member.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(5);

    public TimeSpan Current { get; private set; } = setup.Options.Producer.TransactionTimeout;

    /// <summary>How long the steps took whose transaction is being committed; zero once it is committed.</summary>
    public TimeSpan UncommittedWork { get; set; }

    public void BeginRun()
    {
        var work = UncommittedWork;
        UncommittedWork = TimeSpan.Zero;
        if (work < Current)
        {
            Current = setup.Options.Producer.TransactionTimeout;
            return;
        }

        if (!setup.Options.HasGivenTransactionTimeout)
        {
            Current = 2 * work < MaxTimeout ? 2 * work : MaxTimeout;
        }

        TimedOut(setup.Logger, setup.ApplicationId, work, Current);
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Steps of the application {Application} took {Work}, and outlasted their transaction. They run again "
            + "with a timeout of {Timeout}. Set Producer.TransactionTimeout above the time of the slowest step")]
    private static partial void TimedOut(ILogger logger, string application, TimeSpan work, TimeSpan timeout);
}
