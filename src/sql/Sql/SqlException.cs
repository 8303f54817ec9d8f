namespace Milena.Sql;

/// <summary>A statement that cannot run. The message is for the user who wrote it.</summary>
public sealed class SqlException(string message, Exception? inner = null) : Exception(message, inner);
