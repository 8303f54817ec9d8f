using System.Text.RegularExpressions;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Operations.Tests.Survival.Workloads;
using Milena.Support;

namespace Milena.Operations.Tests.Survival;

/// <summary>One application during one event. After its first failure, it takes no further step.</summary>
internal sealed class Cell(Row row, Column column, Deployment deployment)
{
    /// <summary>Results cannot announce a change, and some twenty cells read theirs at once.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly Remedy? _remedy = row.StopsAt.Concat(row.MayStopAt).Contains(column) ? row.Remedy : null;
    private readonly HashSet<string> _commands = [];

    public Row Row => row;

    public Workload Workload { get; } = row.Create(deployment.NameOf(row.Id), deployment);

    public Ledger Ledger { get; } = new(row.Result);

    public string? Failure { get; private set; }

    /// <summary>The event's own command may name the remedy too.</summary>
    public string LastCommandOutput { get; set; } = "";

    public async Task RunStepAsync(string name, Func<Cell, Task> step)
    {
        if (Failure is not null)
        {
            return;
        }

        try
        {
            await step(this);
        }
        catch (Exception e)
        {
            Fail($"{name}: {(e is TimeoutException ? e.Message : e)}");
        }
    }

    public void Fail(string reason) => Failure ??= reason;

    public Task PlaceAsync(int count) => Workload.PlaceAsync(Ledger.AddOrders(count)).InTime("the orders are placed");

    /// <summary>Waits for the right result. If the application stops as the manual says, continues it.</summary>
    public async Task VerifyAsync()
    {
        try
        {
            await Wait.WhenAsync(
                () => Task.Delay(PollInterval), CheckAsync, problem => problem is null, expected: "the right result");
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}\n{await Workload.ReadStatusAsync()}", e);
        }

        Ledger.MarkBooked();
    }

    public void AllowRepeats()
    {
        if (row.RepeatsAfter.HasFlag(column.Hazard))
        {
            Ledger.AllowRepeats();
        }
    }

    public void CheckThatItStoppedAsPromised()
    {
        if (row.StopsAt.Contains(column) && _commands.Count == 0)
        {
            Fail($"It did not stop and name this: {_remedy?.Text}");
        }
    }

    public string DescribeOutcome()
    {
        if (Failure is not null)
        {
            return $"WRONG {Failure}";
        }

        return _commands.Count == 0 ? "continues" : $"stops, and continues after: {string.Join(' ', _commands)}";
    }

    /// <returns>What is wrong, or null. An error counts only if it lasts, since services may be starting.</returns>
    private async Task<string?> CheckAsync()
    {
        string? problem;
        try
        {
            problem = Ledger.FindMistakes(await Workload.ReadResultAsync().InTime("the result is read"));
        }
        catch (Exception e)
        {
            problem = $"{e.GetType().Name}: {e.Message}";
        }

        if (problem is not null && _remedy is not null)
        {
            var messages = string.Join('\n', problem, await Workload.ReadStatusAsync(), LastCommandOutput);
            var command = Regex.Match(messages, _remedy.Pattern);
            if (command.Success && _commands.Add(command.Value))
            {
                await Workload.ContinueAsync(command.Value);
                if (!_remedy.KeepsState)
                {
                    Ledger.AcceptRebuild();
                }
            }
        }

        return problem;
    }
}
