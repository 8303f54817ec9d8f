using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

internal static class AdminResults
{
    /// <summary>Throws if there is any error other than the expected one.</summary>
    public static void ThrowUnless<TKey>(this Results<TKey> results, ErrorCode expected)
        where TKey : notnull
    {
        if (results.Errors.Values.Any(error => error.Code != expected))
        {
            results.ThrowIfFailed();
        }
    }
}
