namespace Milena.Client.Tests.Plans;

/// <summary>Runs one member of a plan, and restarts it when a failed job has ended it.</summary>
internal sealed class MemberSupervisor : IDisposable
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _killed = new();
    private readonly PlanRun _run;
    private readonly Func<Member, Task> _application;
    private volatile Member? _member;

    public MemberSupervisor(int number, PlanRun run, Func<Member, Task> application)
    {
        _run = run;
        _application = application;
        Completion = Task.Run(() => SuperviseAsync(number));
    }

    public Task Completion { get; }

    public Task RequestStopAsync() => _stopping.CancelAsync();

    public async Task KillAsync()
    {
        var member = Completion.IsCompleted ? null : _member;
        member?.WasKilled = true;
        await _killed.CancelAsync();
        await _stopping.CancelAsync();
        if (member is not null)
        {
            await member.Client.AbortAsync();
        }
    }

    public void Dispose()
    {
        _stopping.Dispose();
        _killed.Dispose();
    }

    private async Task SuperviseAsync(int number)
    {
        for (var start = 1; !_stopping.IsCancellationRequested; start++)
        {
            var member = new Member($"member-{number}.{start}", _run, _stopping.Token, _killed.Token);
            _member = member;
            await RunMemberAsync(member);
            await _run.Clock.SleepAsync(RestartDelay);
        }
    }

    private async Task RunMemberAsync(Member member)
    {
        try
        {
            await using var client = member.Client;
            await _application(member);
            Assert.True(_stopping.IsCancellationRequested, $"{member.Name} has ended by itself.");
            _run.Ledger.AddNote($"{member.Name} has stopped");
        }
        catch (Exception e) when (_killed.IsCancellationRequested)
        {
            _run.Ledger.AddNote($"{member.Name} has died: {e.Message}");
        }
        catch (Exception e) when (e.GetBaseException() is JobFailedException)
        {
            member.HasCrashed = true;
            _run.Ledger.AddNote($"{member.Name} has crashed");
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            _run.Ledger.AddNote($"{member.Name} has stopped");
        }
    }
}
