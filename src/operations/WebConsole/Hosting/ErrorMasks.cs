using System.Text.Json.Nodes;
using Milena.Operations.Diagnostics;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// Hides the errors of connectors and queries from a user with masks. They may quote any field of a record, and do not
/// say of which topic.
/// </summary>
internal static class ErrorMasks
{
    /// <summary>Keeps the title, the danger and the remedy of a connector's alert.</summary>
    public static HealthReport HideInAlerts(HealthReport report) =>
        report with { Alerts = [.. report.Alerts.Select(HideInAlert)] };

    /// <summary>Changes a response of Connect or SQL in place.</summary>
    public static void HideInResponse(JsonNode? json)
    {
        if (json is JsonArray items)
        {
            foreach (var item in items)
            {
                HideInResponse(item);
            }
        }
        else if (json is JsonObject members)
        {
            HideInObject(members);
        }
    }

    private static Alert HideInAlert(Alert alert)
    {
        if (alert.Finding.Subject?.Kind != SubjectKind.Connector)
        {
            return alert;
        }

        return alert with { Finding = alert.Finding with { Problem = MessageTexts.MaskedError } };
    }

    private static void HideInObject(JsonObject json)
    {
        // Only the status of a connector or task has both. Settings with the names of its texts must stay as they are.
        if (json["state"] is JsonValue && json["worker_id"] is JsonValue)
        {
            HideInStatus(json);
            return;
        }

        foreach (var error in json["queryErrors"] as JsonArray ?? [])
        {
            HideMember(error, "errorMessage");
        }

        foreach (var (_, member) in json)
        {
            HideInResponse(member);
        }
    }

    private static void HideInStatus(JsonObject status)
    {
        HideMember(status, "trace");
        HideMember(status["retrying"], "reason");
        if (status["droppedRecords"]?["last"] is JsonObject drop)
        {
            HideMember(drop, "cause");
            drop.Remove("position");
        }

        if (status["notes"] is JsonObject notes)
        {
            foreach (var subject in notes.Select(note => note.Key).ToList())
            {
                HideMember(notes, subject);
            }
        }
    }

    private static void HideMember(JsonNode? json, string name)
    {
        if (json?[name] is not null)
        {
            json[name] = MessageTexts.MaskedError;
        }
    }
}
