using Microsoft.Extensions.Logging;
using Milena.SchemaRegistry.Keys;

namespace Milena.SchemaRegistry.Api;

/// <summary>Log lines for changes that may break producers and consumers later.</summary>
internal static partial class ChangeLog
{
    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Deleted from subject {Subject}: versions {Versions}, for good: {Permanent}")]
    public static partial void Deleted(ILogger log, string subject, string versions, bool permanent);

    [LoggerMessage(Level = LogLevel.Information, Message = "Changed the settings of {Level}: {Settings}")]
    public static partial void Configured(ILogger log, string level, string settings);

    [LoggerMessage(Level = LogLevel.Information, Message = "Changed the mode of {Level} to {Mode}")]
    public static partial void ModeSet(ILogger log, string level, string mode);

    [LoggerMessage(Level = LogLevel.Information, Message = "Changed the key {Kek}: {Action}")]
    public static partial void KekChanged(ILogger log, string kek, KeyAction action);

    [LoggerMessage(
        Level = LogLevel.Information, Message = "Changed data keys of {Subject} under the key {Kek}: {Action}")]
    public static partial void DekChanged(ILogger log, string subject, string kek, KeyAction action);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Version {Version} of {Subject} changes {Changes}. "
            + "Readers that use another version than the writer may get wrong values")]
    public static partial void UnitsChanged(ILogger log, int version, string subject, string changes);
}
