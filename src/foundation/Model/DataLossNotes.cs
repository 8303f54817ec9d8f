namespace Milena.Model;

/// <summary>The notes of a connector's status that report lost or changed data, and therefore raise an alert.</summary>
/// <remarks>Their subject marks them, so workers of every version pass them on.</remarks>
internal static class DataLossNotes
{
    public const string SubjectPrefix = "data loss: ";

    /// <summary>The connector's setting that lists the subjects which raise no alert.</summary>
    public const string AcceptedSetting = "milena.accepted.data.loss";

    public static bool IsDataLoss(string subject) => subject.StartsWith(SubjectPrefix, StringComparison.Ordinal);
}
