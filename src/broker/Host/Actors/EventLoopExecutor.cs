using Akka.Configuration;
using Akka.Dispatch;
using Milena.Threading;

namespace Milena.Host;

/// <summary>
/// Runs an actor on the event loop that sent it a message, so that no other thread has to be woken. If the sender is
/// not on an event loop, the actor runs on the thread pool.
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
            if (EventLoop.ForCurrentThread is { } loop)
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
            // Nothing to stop: the event loops and the thread pool are shared by the whole process.
        }
    }
}
