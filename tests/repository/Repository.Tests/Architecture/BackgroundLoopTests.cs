namespace Milena.Repository.Tests.Architecture;

/// <summary>
/// An exception silently ends a task that is never awaited, so every background loop must run under
/// <c>SupervisedLoop</c>.
/// </summary>
[Trait("Set", "Full")]
public sealed class BackgroundLoopTests
{
    /// <summary>The loops that need no supervision, each with the reason.</summary>
    private static readonly Dictionary<string, string> ExemptLoops = new()
    {
        ["Platform: ServiceThreadPool.RunWorker"] = "It runs tasks and their continuations, which hand their exceptions to the callers that await them.",
        ["Platform: ServiceThreadPool.Supervise"] = "Only starting a thread can fail, and it tries that again.",
        ["Platform: FixedThreadPool.GrowWhileExhausted"] = "It only reads and sets the limits of the thread pool, which throws nothing.",
        ["Threading: LoopThreads.RunOfferedLoops"] = "It runs continuations and mailboxes, which hand their exceptions to their callers and supervisors.",
        ["Threading: LoopWatchdog.WatchLoops"] = "Only starting a thread can fail, and it tries that again.",
        ["Storage: DiskThreads.RunQueuedTasks"] = "It only runs tasks, and each task hands its exception to the caller that awaits it.",
        ["Storage: WorkThread.RunQueuedActions"] = "An exception ends the process with its trace. To go on would skip a flush or a truncation.",
        ["Host: NodeScheduler.RunDueTasks"] = "It logs the failure of each timer, and goes on with the next.",
        ["Coordinators: MarkerDelivery.SendQueuedBatchesAsync"] = "It hands each failure to the transactions that wait for it, and these try again.",
        ["Broker: ShareStateWriter.RunWriteLoopAsync"] = "It hands each failure to the consumers that wait for it, and ends its share partition.",
        ["Sql.Server: TableWriter.WriteBatchesAsync"] = "It hands each failure to the statements that wait for it.",
        ["Akka.Persistence: DeletionMarkMigration.FindTraceOfSnapshotAsync"] =
            "It hands its failure to the recoveries that await it, and the next one searches again.",
    };

    [Fact]
    public void Every_background_loop_is_supervised()
    {
        var unsupervised = SourceProject.All.SelectMany(
            project => BareLoops.FindIn(project.Sources.Select(File.ReadAllText))
                .Select(loop => $"{project}: {loop}")).ToList();

        var unknown = unsupervised.Except(ExemptLoops.Keys).ToList();
        Assert.True(
            unknown.Count == 0,
            $"Start these loops with SupervisedLoop (src/foundation/Platform/README.md):\n{string.Join('\n', unknown)}");
        Assert.Empty(ExemptLoops.Keys.Except(unsupervised));
    }

    [Theory]
    [InlineData("_running = Task.Run(RunAsync);", "Owner.RunAsync")]
    [InlineData("_ = Task.Run(() => RunAsync(), token);", "Owner.RunAsync")]
    [InlineData("_running ??= RunAsync();", "Owner.RunAsync")]
    [InlineData("_ = ForwardAsync();", "Owner.RunAsync")]
    [InlineData("_ = _other.RunAsync();", "Owner.RunAsync")]
    [InlineData("_running = Task.WhenAll(Task.Run(flag ? OnceAsync : RunAsync));", "Owner.RunAsync")]
    [InlineData("_ = Task.Run(async () => { for (var i = 0; !flag;) await OnceAsync(); });", "Owner.Start")]
    [InlineData("_ = LocalAsync(); async Task LocalAsync() { do await OnceAsync(); while (flag); }", "Owner.Start")]
    [InlineData("new Thread(Run).Start();", "Owner.Run")]
    [InlineData("_running = Task.Factory.StartNew(Run, TaskCreationOptions.LongRunning);", "Owner.Run")]
    [InlineData("_running = SupervisedLoop.Restarts(Log).Start(RunAsync, token);", null)]
    [InlineData("await Task.Run(RunAsync);", null)]
    [InlineData("_ = OnceAsync();", null)]
    public void The_analyzer_detects_each_way_of_starting_a_loop(string start, string? found)
    {
        var source = $$"""
            class Owner
            {
                Owner _other;
                async Task Start() { {{start}} }
                async Task RunAsync() { while (true) await OnceAsync(); }
                Task ForwardAsync() => RunAsync();
                async Task OnceAsync() { foreach (var one in all) await one; }
                void Run() { while (true) Work(); }
            }
            """;

        Assert.Equal(found, BareLoops.FindIn([source]).SingleOrDefault());
    }
}
