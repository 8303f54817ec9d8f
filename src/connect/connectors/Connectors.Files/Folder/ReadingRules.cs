namespace Milena.Connectors.Files;

/// <summary>
/// The edition of the rules that find a file's header, types and records. It is stored in the offset.
/// </summary>
/// <remarks>
/// An offset is a count of records. A later edition may count records differently or give them different fields, so a
/// partly read file is finished with the edition that it was started with. A change that only adds a notice needs no
/// new edition.
/// </remarks>
internal enum ReadingRules
{
    /// <summary>The edition that is assumed if the stored offset has none.</summary>
    First = 1,

    Second = 2,

    /// <summary>Codes such as 2310009E13 stay text.</summary>
    Third = 3,

    Latest = Third,
}
