namespace Milena.Connectors.Jdbc;

/// <summary>Interprets the values of a timestamp column, which holds either instants or local times.</summary>
internal static class TimeColumns
{
    public static bool IsMoment(Dialect dialect, Column column) =>
        dialect.Classify(TypeName.Parse(column.Type)).Kind == ColumnKind.Moment;

    public static WideTime ToUtc(Dialect dialect, Column column, WideTime time, WallClock clock) =>
        IsMoment(dialect, column) ? time : clock.ToUtc(time);
}
