using Milena.Client;
using Milena.Model;
using Milena.Schemas;

namespace Milena.Sql;

/// <summary>Tells the trouble of a node from the fault of a record, a value or a statement. Only a fault may leave any of these out.</summary>
internal static class Trouble
{
    /// <summary>Whether the same work may succeed later, or on another node.</summary>
    public static bool IsPassing(Exception? error) => Causes.IsLackOfMemory(error) || Causes.Any(error, static cause =>
        cause is ClientException { IsRetriable: true } || (cause is RegistryException answer && !IsMissing(answer) && !IsRefusal(answer)));

    /// <summary>Whether a record that could not be read may be sound. That includes one whose schema is registered and cannot be read.</summary>
    public static bool SparesRecord(Exception error) =>
        IsPassing(error) || Causes.Any(error, static cause => cause is RegistryException answer && !IsMissing(answer));

    /// <summary>The registry does not have what it is asked for.</summary>
    private static bool IsMissing(RegistryException answer) => answer.ErrorCode / 100 == 404;

    /// <summary>A schema is incompatible or invalid. Every node gets this answer.</summary>
    private static bool IsRefusal(RegistryException answer) => answer.ErrorCode == 409 || answer.ErrorCode / 100 is 409 or 422;
}
