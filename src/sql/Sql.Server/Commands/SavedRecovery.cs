using Milena.Sql.Execution;

namespace Milena.Sql.Server.Commands;

/// <summary>A <see cref="RecoverQuery"/> in a <see cref="SavedPlan"/>.</summary>
internal sealed record SavedRecovery(
    string Step, string Group, string? NewGroup = null, bool AlwaysRepartitions = false)
{
    public static SavedRecovery Of(RecoverQuery change) =>
        new(change.Step.ToString(), change.Group, change.NewGroup, change.AlwaysRepartitions);

    /// <exception cref="LaterVersionException">The step is unknown.</exception>
    public RecoverQuery ToChange(string id, IReadOnlyDictionary<string, LogMark> logs)
    {
        if (!Enum.TryParse<RecoveryStep>(Step, out var step))
        {
            throw new LaterVersionException(Step);
        }

        return new RecoverQuery(id, Group, step)
        {
            Logs = logs,
            NewGroup = NewGroup,
            AlwaysRepartitions = AlwaysRepartitions,
        };
    }
}
