using System.Collections.Concurrent;
using System.Diagnostics;
using System.IO.Pipes;
using System.Text;
using Milena.Platform;

namespace Milena.Host.Child;

/// <summary>One run of the child, as its parent sees it: the process, its pipes and its log.</summary>
/// <remarks>
/// No call blocks, whatever the child does. A child that breaks the protocol, or stops responding, is killed.
/// Each pipe has a thread, which also closes it, because Windows has no asynchronous anonymous pipes.
/// </remarks>
internal sealed class ChildProcess(HeapShares? heap, Action<ChildProcess, ProcessMessage> receive, TimeProvider time)
{
    private const int MaxQueuedMessages = 100_000;
    private const int MaxMessageBytes = 64 << 20;

    /// <summary>Checks are counted, not timed, so that a pause of the whole machine is not taken for a hang.</summary>
    private const int MaxSilentChecks = 60;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Bounds the wait for the end of the pipes, which a process that a plug-in has started may hold.
    /// </summary>
    private static readonly TimeSpan PipeTimeout = TimeSpan.FromSeconds(2);

    private readonly BlockingCollection<Func<ProcessMessage>> _outgoing = new(MaxQueuedMessages);
    private readonly TaskCompletionSource<string> _killRequest =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _silentChecks;

    public void Send(ProcessMessage message) => Send(() => message);

    /// <param name="createMessage">Called on the pipe's thread.</param>
    public void Send(Func<ProcessMessage> createMessage)
    {
        if (!_outgoing.TryAdd(createMessage))
        {
            Kill("it reads no messages");
        }
    }

    /// <param name="reason">A clause. Only the first one is kept.</param>
    public void Kill(string reason) => _killRequest.TrySetResult(reason);

    /// <summary>Starts the process, and completes when it has ended and its last messages were received.</summary>
    /// <param name="onStarted">Gets the process id.</param>
    /// <returns>Why it has ended, as a clause.</returns>
    /// <exception cref="System.ComponentModel.Win32Exception">The program cannot be started.</exception>
    public async Task<string> RunAsync(Action<int> onStarted)
    {
        using var ended = new CancellationTokenSource();
        using var process = new Process();
        var (toChild, fromChild, exited) = await StartAsync(process);
        var reading = Task.CompletedTask;
        try
        {
            onStarted(process.Id);
            var log = process.StandardError;
            var stopping = ended.Token;
            _ = StartPipeThread("milena.child.in", toChild, () => WriteMessages(toChild, stopping), stopping);
            reading = Task.WhenAll(
                StartPipeThread("milena.child.out", fromChild, () => ReadMessages(fromChild), stopping),
                StartPipeThread("milena.child.log", log, () => RelayLog(log), stopping));
            await using var watchdog = time.CreateTimer(_ => KillIfSilent(), null, CheckInterval, CheckInterval);
            var first = await Task.WhenAny(exited, _killRequest.Task);
            return first == exited ? ChildProgram.DescribeExit(process.ExitCode) : await _killRequest.Task;
        }
        finally
        {
            // The next child must not start while this one holds a port or a file.
            process.Kill();
            await exited;
            await ended.CancelAsync();
            await reading.WaitAsync(PipeTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static void RelayLog(StreamReader log)
    {
        while (log.ReadLine() is { } line)
        {
            StandardErrorLogs.RelayLine(line);
        }
    }

    /// <summary>Needs a thread of its own, because on Linux the child inherits the thread's priority.</summary>
    private static void StartAndWait(Process process, TaskCompletionSource started)
    {
        ServicePriority.ApplyToCurrentThread();
        process.Start();
        started.SetResult();
        process.WaitForExit();
    }

    private async Task<(Stream ToChild, Stream FromChild, Task Exited)> StartAsync(Process process)
    {
        AnonymousPipeServerStream? toChild = null;
        AnonymousPipeServerStream? fromChild = null;
        try
        {
            toChild = new AnonymousPipeServerStream(PipeDirection.Out, HandleInheritability.Inheritable);
            fromChild = new AnonymousPipeServerStream(PipeDirection.In, HandleInheritability.Inheritable);
            process.StartInfo = CreateCommand(toChild.GetClientHandleAsString(), fromChild.GetClientHandleAsString());
            var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var exited = SupervisedLoop.Ends(error => started.TrySetException(error))
                .StartThread("milena.child", () => StartAndWait(process, started), CancellationToken.None);
            await started.Task;
            return (toChild, fromChild, exited);
        }
        catch
        {
            await (toChild?.DisposeAsync() ?? default);
            await (fromChild?.DisposeAsync() ?? default);
            throw;
        }
        finally
        {
            toChild?.DisposeLocalCopyOfClientHandle();
            fromChild?.DisposeLocalCopyOfClientHandle();
        }
    }

    private ProcessStartInfo CreateCommand(string input, string output)
    {
        var command = ChildProgram.CreateCommand(input, output);

        // The end of the pipe tells a running child that its parent has died. This also ends one that is frozen.
        if (OperatingSystem.IsLinux() || OperatingSystem.IsWindows())
        {
            command.KillOnParentExit = true;
        }

        // With one writer, long lines of the two processes do not mix, and a Windows service logs both.
        command.RedirectStandardError = true;
        command.StandardErrorEncoding = Encoding.UTF8;
        if (heap is not null)
        {
            var (name, value) = heap.CreateChildVariable();
            command.Environment[name] = value;
        }

        return command;
    }

    private Task StartPipeThread(string name, IDisposable pipe, Action usePipe, CancellationToken stopping)
    {
        return SupervisedLoop.Ends(error => Kill($"its pipe has failed: {error.Message.TrimEnd('.')}"))
            .StartThread(name, UseAndClosePipe, stopping);

        void UseAndClosePipe()
        {
            using (pipe)
            {
                usePipe();
            }
        }
    }

    private void WriteMessages(Stream pipe, CancellationToken stopping)
    {
        try
        {
            foreach (var createMessage in _outgoing.GetConsumingEnumerable(stopping))
            {
                createMessage().WriteTo(pipe);
            }
        }
        catch (IOException)
        {
            // The child has closed the pipe, so it is ending. Its exit code says why.
            return;
        }
    }

    private void ReadMessages(Stream pipe)
    {
        while (ProcessMessage.Read(pipe, MaxMessageBytes) is { } message)
        {
            Volatile.Write(ref _silentChecks, 0);
            receive(this, message);
        }
    }

    private void KillIfSilent()
    {
        if (Interlocked.Increment(ref _silentChecks) >= MaxSilentChecks)
        {
            Kill($"it has not responded for {(MaxSilentChecks * CheckInterval).TotalSeconds} s");
        }
    }
}
