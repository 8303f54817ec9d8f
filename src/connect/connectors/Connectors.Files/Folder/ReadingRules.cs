namespace Milena.Connectors.Files;

/// <summary>
/// The edition of the rules that find a file's header, types and records. It is stored in the offset.
/// </summary>
/// <remarks>
/// An offset counts records. Other rules may count them differently or give them other fields, so a file is read to its
/// end by the rules with which it was begun. A change that only adds a notice needs no new edition.
/// </remarks>
internal enum ReadingRules
{
    /// <summary>For offsets that name no edition.</summary>
    First = 1,

    Second = 2,

    /// <summary>Codes such as 2310009E13 stay text.</summary>
    Third = 3,

    Latest = Third,
}
