using System.Globalization;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace Milena.WebConsole.Components.Shared;

/// <summary>A component that reads its state from the query of the page's URL, and renders when that changes.</summary>
/// <remarks>
/// It replaces <see cref="SupplyParameterFromQueryAttribute"/>, which ends the connection to the browser in two cases:
/// a value has the wrong type, or a new query makes one reader of the query create another, as going back to a tab
/// does. The layout passes the query down within one render batch, which cannot do that.
/// </remarks>
public abstract class QueryComponent : ComponentBase
{
    public const string CascadeName = "Query";

    private string? _parsedQuery;
    private Dictionary<string, StringValues> _values = [];

    /// <summary>Text, because Blazor takes every value of another class for changed.</summary>
    [CascadingParameter(Name = CascadeName)]
    private string PageQuery { get; set; } = "";

    /// <summary>The page of a long list, counted from 1.</summary>
    private protected int Page => Math.Clamp(FindNumber("page") ?? 1, 1, 1_000_000);

    /// <returns>Null if the query has no such parameter.</returns>
    private protected string? FindText(string name)
    {
        if (_parsedQuery != PageQuery)
        {
            _values = QueryHelpers.ParseQuery(PageQuery);
            _parsedQuery = PageQuery;
        }

        return _values.GetValueOrDefault(name).FirstOrDefault();
    }

    /// <returns>Null also for a value that is no number.</returns>
    private protected int? FindNumber(string name) =>
        int.TryParse(FindText(name), CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <returns>Null also for a value other than true and false.</returns>
    private protected bool? FindFlag(string name) => bool.TryParse(FindText(name), out var flag) ? flag : null;
}
