using Akka.Configuration;
using Akka.Dispatch;
using Milena.Threading;

namespace Milena.Host;

/// <summary>
/// Runs an actor on the event loop that has sent it a message, which wakes no thread. For other senders it uses the
/// thread pool.
/// </summary>
public sealed class EventLoopExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new Executor(id);

    private sealed class Executor(string id) : ExecutorService(id)
    {
        private readonly FairWorkQueue _pool =
            new(work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false));

        public override void Execute(IRunnable run)
        {
            if (EventLoop.OfThread is { } loop)
            {
                loop.Queue(run);
            }
            else
            {
                _pool.Queue(run);
            }
        }

        public override void Shutdown()
        {
            // The loops and the pool belong to the process.
        }
    }
}
