using System.Data.Common;

namespace Milena.Connectors.Jdbc;

/// <summary>
/// Adds parameters to a command. Some providers bind them by position, so each is used once, in the order of the
/// statement's text.
/// </summary>
internal readonly struct Parameters(Dialect dialect, DbCommand command)
{
    /// <returns>The placeholder that refers to the parameter in the SQL text.</returns>
    public string Add(object? value) => Add(parameter => parameter.Value = value ?? DBNull.Value);

    /// <inheritdoc cref="Add(object?)"/>
    public string Add(Action<DbParameter> set)
    {
        var parameter = command.CreateParameter();
        var index = command.Parameters.Count;
        parameter.ParameterName = dialect.ParameterName(index);
        set(parameter);
        command.Parameters.Add(parameter);
        return dialect.Marker(index);
    }
}
