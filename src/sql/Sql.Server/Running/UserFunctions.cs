using Microsoft.Extensions.Logging;
using Milena.Sql.Functions;
using Milena.Sql.Functions.Extensions;

namespace Milena.Sql.Server.Running;

/// <summary>Loads the functions that statements may call.</summary>
internal static partial class UserFunctions
{
    /// <summary>The built-in functions, and the user-defined functions in the extension folder.</summary>
    public static FunctionCatalog Load(SqlOptions options, ILogger log)
    {
        if (!options.HasExtensions)
        {
            return FunctionCatalog.Standard;
        }

        var folder = options.ExtensionFolder ?? ExtensionFolder.Default;
        return ExtensionFolder.Add(FunctionCatalog.Standard, folder, (text, isProblem) =>
        {
            if (isProblem)
            {
                NotLoaded(log, text);
            }
            else
            {
                Loaded(log, text);
            }
        });
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "{Text}")]
    private static partial void Loaded(ILogger log, string text);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Text}")]
    private static partial void NotLoaded(ILogger log, string text);
}
