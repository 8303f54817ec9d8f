using Milena.Client;
using Milena.Model;
using Milena.Schemas;

namespace Milena.Sql;

/// <summary>Tells the trouble of a node from the fault of a record, a value or a statement. Only a fault may leave any of these out.</summary>
internal static class Trouble
{
    /// <summary>With these codes a registry says that it does not have what it is asked for.</summary>
    private const int FirstMissing = 40400;
    private const int LastMissing = 40499;

    /// <summary>Whether the same work may succeed later, or on another node.</summary>
    public static bool IsPassing(Exception? error) => Causes.IsLackOfMemory(error) || Causes.Any(error, static cause =>
        cause is ClientException { IsRetriable: true } or RegistryException { ErrorCode: < FirstMissing or > LastMissing });
}
