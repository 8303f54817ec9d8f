using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Server.Commands;

namespace Milena.Sql.Server.Running;

/// <summary>Writes statements to the command topic, and waits until this node has applied them.</summary>
/// <remarks>A statement's number is its offset in the topic.</remarks>
internal sealed class CommandLog(
    SharedTopic topic, StatementApplier applier, SqlOptions options, CancellationToken stopping)
{
    /// <inheritdoc cref="StatementApplier.ThrowIfStatementsAreLost"/>
    public void ThrowIfStatementsAreLost() => applier.ThrowIfStatementsAreLost();

    /// <inheritdoc cref="StatementApplier.GetOutcome"/>
    public Outcome GetOutcome(long number) => applier.GetOutcome(number);

    /// <param name="settings">The settings that the client sent with the statement.</param>
    /// <returns>The statement's number.</returns>
    public Task<long> WriteStatementAsync(
        string id, string text, IReadOnlyDictionary<string, string> settings, Change change) =>
        WriteAsync(id, Command.Of(text, settings, options.Settings), change);

    /// <returns>The number of the one statement that holds all edits.</returns>
    public Task<long> WriteEditsAsync(EditCatalog change)
    {
        var last = change.Edits[^1];
        var id = last is RemoveRelation ? $"table/`{last.Name}`/drop" : $"table/`{last.Name}`/alter";
        var noSettings = new Dictionary<string, string>();
        var command = Command.Of(Command.PlaceholderFor(last.Name), noSettings, noSettings);
        return WriteAsync(id, command, change);
    }

    /// <summary>Waits until this node has applied a statement, which another node may have accepted.</summary>
    /// <param name="number">The statement's offset in the command topic.</param>
    /// <returns>False if the response timeout passes first.</returns>
    public async Task<bool> HasAppliedAsync(long number, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, stopping);
        limit.CancelAfter(options.ResponseTimeout);
        try
        {
            await WhenAppliedAsync(number, limit.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return false;
        }
    }

    public Task WhenAppliedAsync(long number, CancellationToken cancellation) =>
        number < 0 ? Task.CompletedTask : topic.WaitAsync(partition: 0, number, cancellation);

    private async Task<long> WriteAsync(string id, Command command, Change change)
    {
        var value = JsonSerializer.SerializeToUtf8Bytes(command, CommandJson.Default.Command);
        var plan = SavedPlan.Write(change);
        RecordSize.Check("statement with its plan", Encoding.UTF8.GetByteCount(id) + value.Length + plan.Length);
        ThrowIfStatementsAreLost();
        var position = await topic.SendAsync(id, value, [new(SavedPlan.Header, plan)], stopping);

        // Check again. If the topic was truncated, this offset may have been reused, and the outcome stored for it
        // would belong to a lost statement.
        ThrowIfStatementsAreLost();
        return position.Offset;
    }
}
